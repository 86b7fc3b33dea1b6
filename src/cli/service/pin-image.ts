import type { DistributionJson } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { timeoutSignal } from "../../base/async/timeout-signal.ts";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { withDigest } from "../../project/plan/resolve-images.ts";
import type { Session } from "../session.ts";

/** A registry that does not answer must not block the command for longer. */
const answerMs = 15_000;

/**
 * Lets the daemon resolve the image's tag to a digest, so that all nodes run the same image, and adds the platforms
 * that the image supports. If the registry fails, it prints a warning and returns the spec unchanged. Throws
 * UNAVAILABLE without a daemon, and the daemon's refusal of a name that is in conflict.
 */
export async function pinImage(
  session: Session,
  spec: ServiceSpecJson,
  headers: Readonly<Record<string, string>>,
): Promise<ServiceSpecJson> {
  const image = spec.TaskTemplate.ContainerSpec?.Image ?? "";
  if (image === "" || image.includes("@")) return spec;
  const { found, warning } = await lookUpImage(session, image, headers);
  if (warning) session.warn(warning);
  return found ? withDigest(spec, found.Descriptor.digest, found.Platforms) : spec;
}

export interface ImageLookup {
  readonly found?: DistributionJson;
  /** Set if the registry has failed. */
  readonly warning?: string;
}

/** Lets the daemon resolve an image. Each of `uses` is an `ImageUseJson`. Throws like `pinImage`. */
export async function lookUpImage(
  session: Session,
  image: string,
  headers: Readonly<Record<string, string>>,
  uses?: readonly string[],
): Promise<ImageLookup> {
  const signal = AbortSignal.any([session.interrupted, timeoutSignal(answerMs)]);
  try {
    const found = await session.client.images.resolve(image, { headers, signal, use: uses });
    if (!found.RegistryError) return { found };
    const warning = `the registry of ${image} has failed, so the tag may have moved since the swarm pushed it (${found.RegistryError})`;
    return { found, warning };
  } catch (error) {
    // Without a daemon the command cannot work, so this is not only a warning about the registry.
    if (isClusterError(error, "UNAVAILABLE") && !signal.aborted) throw error;
    if (hasStatus(error, 409)) throw error;
    return {
      warning: `image ${image} could not be accessed on a registry to record its digest; nodes may run different versions of it (${errorMessage(error)})`,
    };
  }
}
