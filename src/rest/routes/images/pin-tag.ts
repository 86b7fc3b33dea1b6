import { withDefaultTag } from "../../../api/syntax/image-reference.ts";
import { clientHeader } from "../../../api/wire/release.ts";
import { resolveHeader } from "../../../api/wire/resolve-header.ts";
import { errorMessage, isClusterError } from "../../../base/errors.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import {
  shownImageOf,
  type TagToResolve,
  tagToResolve,
  withFollowedTag,
  withImage,
} from "../../../model/images/followed-tag.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { withStoredLogin } from "../../../platform/images/model/stored-login.ts";
import type { Backend } from "../../backend.ts";
import type { RestRequest } from "../../http/request.ts";
import { refuseTagConflict, registryTimeoutMs, resolveImageName } from "./resolve-name.ts";

interface Pinned {
  readonly spec: ServiceSpec;
  readonly warnings: readonly string[];
}

/**
 * Pins the image of a new or updated service to the current digest of its tag, if the tag needs resolving. Throws
 * ALREADY_EXISTS if the spec names a new image whose tag conflicts with an image tagged on a worker.
 */
export async function pinTag(
  request: RestRequest,
  backend: Backend,
  sent: ServiceSpec,
  service?: Service,
): Promise<Pinned> {
  const stored = service?.spec ?? null;
  const spec = withFollowedTag(sent, stored);
  const image = spec.task?.container?.image;
  const isNewImage = image !== stored?.task?.container?.image;
  // `tag.present` is the service's current image, and `tag.isPinned` says that the sent spec has a digest already.
  const tag = tagToResolve(spec, service);
  if (tag === undefined || !shouldResolve(request, tag, spec)) {
    if (isNewImage) await refuseTagConflict(request, backend, image);
    return { spec, warnings: [] };
  }
  const displayName = displayNameOf(request, sent, stored);
  const login = withStoredLogin(spec, stored).task?.container?.registryAuth ?? "";
  const registryRequest = {
    headers: { "x-registry-auth": login },
    signal: AbortSignal.any([request.signal, AbortSignal.timeout(registryTimeoutMs)]),
  };
  try {
    if (tag.isPinned && !(await isBuiltInSwarm(backend, tag))) return { spec, warnings: [] };
    const { digest, registryError } = await resolveImageName(registryRequest, backend, tag.name);
    // The registry is unreachable, and the fallback (the digest last pushed from this swarm) may be older than what
    // runs.
    if (registryError && tag.present?.includes("@"))
      return keepCurrentImage(spec, tag, displayName, registryError);
    const pinned = `${withDefaultTag(tag.name)}@${digest}`;
    const currentDigest = imageKey(tag.present ?? "").digest;
    const hasMoved = currentDigest !== "" && currentDigest !== digest;
    const followsTag = !tag.isPinned;
    return {
      spec: withImage(spec, pinned, followsTag, displayName),
      warnings: hasMoved ? [`the tag has moved, so the service gets the image ${pinned}`] : [],
    };
  } catch (error) {
    if (isNewImage && isClusterError(error, "ALREADY_EXISTS")) throw error;
    if (isNewImage && (await hasNoSingleDigest(backend, tag))) return { spec, warnings: [] };
    return keepCurrentImage(spec, tag, displayName, errorMessage(error));
  }
}

// Whether this client expects the tag to be resolved. Skep's CLI says so in a header, because it also forces an update
// for `service restart`.
function shouldResolve(
  { headers }: RestRequest,
  { isPinned }: TagToResolve,
  { task }: ServiceSpec,
): boolean {
  if (headers[resolveHeader] !== undefined)
    return headers[resolveHeader] === "true" || task?.container?.followsTag === true;
  if (isPinned) return isDockerCli(headers);
  const isSkepCli = headers[clientHeader] !== undefined;
  return !isSkepCli;
}

// The image name that the API shows instead of the pinned reference, or "" to show the digest. Docker CLI 29 drops the
// digest on `--image`. It must read a digest back, or its next `--image` would look like no change.
function displayNameOf(
  { headers }: RestRequest,
  sent: ServiceSpec,
  stored: ServiceSpec | null,
): string {
  const image = sent.task?.container?.image ?? "";
  const before = stored?.task?.container;
  const cliDroppedDigest = isDockerCli(headers) && before && shownImageOf(before).includes("@");
  return cliDroppedDigest || image.includes("@") ? "" : image;
}

function isDockerCli(headers: RestRequest["headers"]): boolean {
  return headers["user-agent"]?.startsWith("Docker-Client") === true;
}

// With dockerd, a locally built image is never pinned, so users expect a forced update to pick up the latest build.
async function isBuiltInSwarm(
  { node }: Backend,
  { name, present: currentImage = "" }: TagToResolve,
): Promise<boolean> {
  return Boolean(
    (await node.swarmImages.resolve(currentImage)) &&
      (await node.swarmImages.resolve(withDefaultTag(name))),
  );
}

// A tag that was built in the swarm for several architectures has no single digest, so each node resolves it.
async function hasNoSingleDigest({ node }: Backend, { name }: TagToResolve): Promise<boolean> {
  const result = await node.swarmImages
    .resolve(withDefaultTag(name))
    .catch((error: unknown) => error);
  return isClusterError(result, "FAILED_PRECONDITION");
}

// Fallback when the tag cannot be resolved. Dropping the digest would let each node run whatever it has under the tag.
// A new image name has no digest to keep, so the nodes resolve it.
function keepCurrentImage(
  spec: ServiceSpec,
  { name, present: currentImage, isPinned }: TagToResolve,
  displayName: string,
  reason: string,
): Pinned {
  if (currentImage === undefined) return { spec, warnings: [] };
  return {
    spec: withImage(spec, currentImage, !isPinned, displayName),
    warnings: [`the tag ${name} could not be resolved, so the service keeps its image (${reason})`],
  };
}
