import type { DistributionJson } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { withDigest } from "../../project/plan/resolve-images.ts";
import { type OperationSession, warning } from "../session.ts";

/** Keeps an unresponsive registry from blocking the command. */
const lookupTimeoutMs = 15_000;

/**
 * Has the daemon resolve the image's tag to a digest, so that all nodes run the same image, and adds the image's
 * platforms. If the registry fails, warns and returns the spec unchanged. Throws if the daemon is unreachable or
 * reports a name conflict (409).
 */
export async function pinImage(
  session: OperationSession,
  spec: ServiceSpecJson,
  headers: Readonly<Record<string, string>>,
): Promise<ServiceSpecJson> {
  const image = spec.TaskTemplate.ContainerSpec?.Image ?? "";
  if (image === "" || image.includes("@")) return spec;
  const { found, warning: failure } = await lookUpImage(session, image, headers);
  if (failure) session.emit(warning(failure));
  return found ? withDigest(spec, found.Descriptor.digest, found.Platforms) : spec;
}

export interface ImageLookup {
  readonly found?: DistributionJson;
  /** Set if the registry has failed. */
  readonly warning?: string;
}

/** Lets the daemon resolve an image. Each of `uses` is an `ImageUseJson`. Throws like `pinImage`. */
export async function lookUpImage(
  session: OperationSession,
  image: string,
  headers: Readonly<Record<string, string>>,
  uses?: readonly string[],
): Promise<ImageLookup> {
  const signal = AbortSignal.any([session.interrupted, AbortSignal.timeout(lookupTimeoutMs)]);
  try {
    const found = await session.client.images.resolve(image, { headers, signal, use: uses });
    if (!found.RegistryError) return { found };
    return {
      found,
      warning: `the registry of ${image} has failed, so the tag may have moved since the swarm pushed it (${found.RegistryError})`,
    };
  } catch (error) {
    // An unreachable daemon is fatal, unlike an unreachable registry.
    if (isClusterError(error, "UNAVAILABLE") && !signal.aborted) throw error;
    if (hasStatus(error, 409)) throw error;
    return {
      warning: `image ${image} could not be accessed on a registry to record its digest; nodes may run different versions of it (${errorMessage(error)})`,
    };
  }
}
