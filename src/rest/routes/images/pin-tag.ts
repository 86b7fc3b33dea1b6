import { clientHeader } from "../../../api/wire/release.ts";
import { resolveHeader } from "../../../api/wire/resolve-header.ts";
import { timeoutSignal } from "../../../base/async/timeout-signal.ts";
import { errorMessage, isClusterError } from "../../../base/errors.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import {
  type DueTag,
  dueTag,
  shownImageOf,
  withFollowedTag,
  withImage,
} from "../../../model/images/followed-tag.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { withStoredLogin } from "../../../model/images/stored-login.ts";
import type { Backend } from "../../backend.ts";
import type { RestRequest } from "../../http/request.ts";
import { withTag } from "../../translate/images/image-name.ts";
import { refuseTagConflict, registryTimeoutMs, resolveName } from "./resolve-name.ts";

interface Pinned {
  readonly spec: ServiceSpec;
  readonly warnings: readonly string[];
}

/**
 * The spec of a new or updated service with the present digest of its tag, if that is due. Throws ALREADY_EXISTS if it
 * names a new image with which a worker's tag is in conflict.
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
  const isNew = image !== stored?.task?.container?.image;
  const due = dueTag(spec, service);
  if (due === undefined || !wantsResolved(request, due, spec)) {
    if (isNew) await refuseTagConflict(request, backend, image);
    return { spec, warnings: [] };
  }
  const shown = shownName(request, sent, stored);
  const login = withStoredLogin(spec, stored).task?.container?.registryAuth ?? "";
  const asking = {
    headers: { "x-registry-auth": login },
    signal: AbortSignal.any([request.signal, timeoutSignal(registryTimeoutMs)]),
  };
  try {
    if (due.isPinned && !(await isOfSwarm(backend, due))) return { spec, warnings: [] };
    const { digest, registryError } = await resolveName(asking, backend, due.name);
    // What the swarm has pushed may be older than what the service runs.
    if (registryError && due.present?.includes("@"))
      return unresolved(spec, due, shown, registryError);
    const pinned = `${withTag(due.name)}@${digest}`;
    const hasMoved = ![digest, ""].includes(imageKey(due.present ?? "").digest);
    return {
      spec: withImage(spec, pinned, !due.isPinned, shown),
      warnings: hasMoved ? [`the tag has moved, so the service gets the image ${pinned}`] : [],
    };
  } catch (error) {
    if (isNew && isClusterError(error, "ALREADY_EXISTS")) throw error;
    if (isNew && (await isLeftToNodes(backend, due))) return { spec, warnings: [] };
    return unresolved(spec, due, shown, errorMessage(error));
  }
}

// Skep's clients also force an update for `service restart`. Older ones send none of these headers.
function wantsResolved(
  { headers }: RestRequest,
  { isPinned }: DueTag,
  { task }: ServiceSpec,
): boolean {
  if (headers[resolveHeader] !== undefined)
    return headers[resolveHeader] === "true" || task?.container?.followsTag === true;
  if (isPinned) return isDockerCli(headers);
  return headers[clientHeader] === undefined;
}

// Docker's CLI 29 drops the digest at `--image`. It must read one again, or its next `--image` would look like no change.
function shownName(
  { headers }: RestRequest,
  sent: ServiceSpec,
  stored: ServiceSpec | null,
): string {
  const [image = "", before] = [sent.task?.container?.image, stored?.task?.container];
  const hasDropped = isDockerCli(headers) && before && shownImageOf(before).includes("@");
  return hasDropped || image.includes("@") ? "" : image;
}

function isDockerCli(headers: RestRequest["headers"]): boolean {
  return headers["user-agent"]?.startsWith("Docker-Client") === true;
}

// With dockerd, a client gets no digest for such an image. So its user expects that a forced update runs the next build.
async function isOfSwarm({ node }: Backend, { name, present = "" }: DueTag): Promise<boolean> {
  return Boolean(
    (await node.swarmImages.resolve(present)) && (await node.swarmImages.resolve(withTag(name))),
  );
}

// A tag that the swarm has made for several architectures has no single digest.
async function isLeftToNodes({ node }: Backend, { name }: DueTag): Promise<boolean> {
  const answer = await node.swarmImages.resolve(withTag(name)).catch((error: unknown) => error);
  return isClusterError(answer, "FAILED_PRECONDITION");
}

// Without its digest, a service would go back to whatever each node has under the tag. A new name is left to the nodes.
function unresolved(
  spec: ServiceSpec,
  { name, present, isPinned }: DueTag,
  shown: string,
  why: string,
): Pinned {
  if (present === undefined) return { spec, warnings: [] };
  return {
    spec: withImage(spec, present, !isPinned, shown),
    warnings: [`the tag ${name} could not be resolved, so the service keeps its image (${why})`],
  };
}
