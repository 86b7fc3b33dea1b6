import { withDefaultTag } from "../../../api/syntax/image-reference.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { parseRegistryAuth } from "../../../model/images/registry-auth.ts";
import type { DistributionData } from "../../backend/images.ts";
import type { SwarmBuiltImage } from "../../backend/swarm-images.ts";
import type { Backend } from "../../backend.ts";
import { badRequest } from "../../http/http-error.ts";
import type { RestRequest } from "../../http/request.ts";

/** Timeout for registry requests that have a fallback. */
export const registryTimeoutMs = 5_000;

type RegistryRequest = Pick<RestRequest, "headers" | "signal">;
type Resolved = DistributionData & { readonly registryError?: string };

/**
 * Resolves a service's image name to an image built in the swarm, or else to the registry's. Throws ALREADY_EXISTS if
 * it conflicts with an image tagged on a worker, and passes on registry errors.
 */
export async function resolveImageName(
  request: RegistryRequest,
  backend: Backend,
  name: string,
): Promise<Resolved> {
  try {
    const swarmImage = await backend.node.swarmImages.resolve(withDefaultTag(name));
    if (swarmImage === undefined)
      return await queryRegistry(request, backend, name, request.signal);
    return swarmImage.yieldsToRegistry
      ? await preferRegistry(request, backend, name, swarmImage)
      : swarmImage;
  } catch (error) {
    // Use 400 instead of 409: clients treat 409 as a tag conflict, but after other errors they warn and continue
    // unpinned.
    throw isClusterError(error, "FAILED_PRECONDITION") ? badRequest(error.message) : error;
  }
}

/** Throws ALREADY_EXISTS for a tag conflict. Needed because Docker's clients ignore a failure of `resolveImageName`. */
export async function refuseTagConflict(
  request: RegistryRequest,
  backend: Backend,
  image = "",
): Promise<void> {
  if (image === "" || imageKey(image).digest !== "") return;
  try {
    const swarmImage = await backend.node.swarmImages.resolve(withDefaultTag(image));
    if (swarmImage?.registryConflict) await preferRegistry(request, backend, image, swarmImage);
  } catch (error) {
    // Nodes resolve the name by themselves, and report other errors.
    if (isClusterError(error, "ALREADY_EXISTS")) throw error;
  }
}

/**
 * Resolves the name at the registry, and falls back to the swarm's image if that fails. If the two differ and the
 * swarm's image has a `registryConflict` message, throws that.
 */
async function preferRegistry(
  request: RegistryRequest,
  backend: Backend,
  name: string,
  swarmImage: SwarmBuiltImage,
): Promise<Resolved> {
  const signal = AbortSignal.timeout(registryTimeoutMs);
  const found = await queryRegistry(request, backend, name, signal).catch((error: unknown) =>
    swarmImage.isPushed ? { ...swarmImage, registryError: errorMessage(error) } : swarmImage,
  );
  if (found.digest === swarmImage.digest || swarmImage.registryConflict === "") return found;
  throw new ClusterError("ALREADY_EXISTS", swarmImage.registryConflict);
}

async function queryRegistry(
  { headers }: RegistryRequest,
  { node }: Backend,
  name: string,
  signal: AbortSignal,
): Promise<DistributionData> {
  const auth = parseRegistryAuth(headers["x-registry-auth"]);
  return await node.images.resolveDigest(withDefaultTag(name), auth, signal);
}
