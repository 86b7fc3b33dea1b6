import { timeoutSignal } from "../../../base/async/timeout-signal.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { parseRegistryAuth } from "../../../model/images/registry-auth.ts";
import type { DistributionData } from "../../backend/images.ts";
import type { MadeImage } from "../../backend/swarm-images.ts";
import type { Backend } from "../../backend.ts";
import { badRequest } from "../../http/http-error.ts";
import type { RestRequest } from "../../http/request.ts";
import { withTag } from "../../translate/images/image-name.ts";

/** How long a registry has to answer if there is a way to go on without it. */
export const registryTimeoutMs = 5_000;

type Asking = Pick<RestRequest, "headers" | "signal">;
type Resolved = DistributionData & { readonly registryError?: string };

/**
 * The image that a name means for a service: the swarm's or the registry's. Throws ALREADY_EXISTS if a worker's tag is
 * in conflict with it, and the errors of the registry.
 */
export async function resolveName(
  request: Asking,
  backend: Backend,
  name: string,
): Promise<Resolved> {
  try {
    const made = await backend.node.swarmImages.resolve(withTag(name));
    if (made === undefined) return await askRegistry(request, backend, name, request.signal);
    return made.yieldsToRegistry ? await preferRegistry(request, backend, name, made) : made;
  } catch (error) {
    // Clients warn and go on without a digest, unless the status 409 tells them of a conflict.
    throw isClusterError(error, "FAILED_PRECONDITION") ? badRequest(error.message) : error;
  }
}

/** Throws ALREADY_EXISTS for such a conflict. Docker's clients go on without a digest when `resolveName` fails. */
export async function refuseTagConflict(
  request: Asking,
  backend: Backend,
  image = "",
): Promise<void> {
  if (image === "" || imageKey(image).digest !== "") return;
  try {
    const made = await backend.node.swarmImages.resolve(withTag(image));
    if (made?.registryConflict) await preferRegistry(request, backend, image, made);
  } catch (error) {
    // Nodes resolve the name by themselves, and report other errors.
    if (isClusterError(error, "ALREADY_EXISTS")) throw error;
  }
}

async function preferRegistry(
  request: Asking,
  backend: Backend,
  name: string,
  made: MadeImage,
): Promise<Resolved> {
  const signal = timeoutSignal(registryTimeoutMs);
  const found = await askRegistry(request, backend, name, signal).catch((error: unknown) =>
    made.isPushed ? { ...made, registryError: errorMessage(error) } : made,
  );
  if (found.digest === made.digest || made.registryConflict === "") return found;
  throw new ClusterError("ALREADY_EXISTS", made.registryConflict);
}

async function askRegistry(
  { headers }: Asking,
  { node }: Backend,
  name: string,
  signal: AbortSignal,
): Promise<DistributionData> {
  const auth = parseRegistryAuth(headers["x-registry-auth"]);
  return await node.images.resolveDigest(withTag(name), auth, signal);
}
