import { isDeepStrictEqual } from "node:util";
import { anySlot, describeStorage } from "../../../../api/syntax/storage-path.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { DatabaseFiles } from "../../../../model/database-files.ts";
import {
  areSameKind,
  exclusiveFilesOf,
  pathOfSlot,
  secondWriterAdvice,
} from "../../../../model/database-files.ts";
import { isFencedByHandover } from "../../../../model/handover/fencing.ts";
import { hostMountsOf } from "../../../../model/host-paths/host-mounts.ts";
import { storageKeyOn } from "../../../../model/host-paths/locations.ts";
import { hostPathPolicyOf } from "../../../../model/host-paths-label.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { desiredReplicas, isGlobal } from "../../../../model/service-mode.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import {
  isSingleReplica,
  maxReplicasOf,
  mustSpreadReplicas,
} from "../../../../model/volumes/sharing.ts";
import { taskOfSlot, volumeOfMount } from "../../../../model/volumes/task-volumes.ts";
import { trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { StackEdit } from "./edit.ts";

/** Higher slots are not checked here, but only by the scheduler. */
const slotsMax = 16;

/**
 * Throws FAILED_PRECONDITION if the edit would start a second database server on the same data files, in any service or
 * stack. Only warns about pre-existing conflicts, and those that a follow-up request may resolve. `others` are the
 * services outside the edit.
 */
export function checkDatabaseServers(
  view: StoreView,
  edit: StackEdit,
  others: readonly ServiceSpec[],
): string[] {
  return edit.requested.flatMap((spec) => {
    const files = exclusiveFilesOf(spec);
    if (files === undefined || spec.replicated?.replicas === 0) return [];
    const keys = storageKeysOf(view, spec, files);
    const conflicting = [...edit.after, ...others].find(
      (other) =>
        other !== spec && wouldRun(view, edit, other) && opensSameFiles(view, other, files, keys),
    );
    const conflict = conflicting
      ? serviceConflictText(spec, files, conflicting)
      : replicaConflictText(view, edit, spec, files);
    if (conflict === undefined) return [];
    // `docker stack deploy` sends one service at a time. The scheduler delays the new service until the old is gone.
    const mayBeResolved =
      conflicting &&
      !edit.isWholeStack &&
      edit.stack !== "" &&
      stackOfSpec(conflicting) === edit.stack;
    const text = `${conflict}; ${secondWriterAdvice}`;
    if (mayBeResolved || !addsConflict(view, spec)) return text;
    throw failedPrecondition(text);
  });
}

function serviceConflictText(
  spec: ServiceSpec,
  { path }: DatabaseFiles,
  other: ServiceSpec,
): string {
  const isCopyOfOtherStack = stackOfSpec(spec) !== "" && stackOfSpec(spec) !== stackOfSpec(other);
  const advice = isCopyOfOtherStack
    ? `put \${COMPOSE_PROJECT_NAME} into this copy's name for it`
    : "give each its own volume or folder";
  return `service ${specName(spec)} would start a second database server in ${describeStorage(path)}, and corrupt the data of service ${specName(other)}; ${advice}, or if it only reads, mount it read-only`;
}

function replicaConflictText(
  view: StoreView,
  edit: StackEdit,
  spec: ServiceSpec,
  files: DatabaseFiles,
): string | undefined {
  if (files.path.includes(anySlot) || !replicasShareFiles(view, edit, spec, files))
    return undefined;
  return `the replicas of service ${specName(spec)} would start a second database server in ${describeStorage(files.path)}, and corrupt its data; run one replica, or if the database replicates itself, put ${anySlot} into the name of its volume or folder`;
}

// False if each node has separate data under the same name, since the scheduler then keeps the replicas apart.
function replicasShareFiles(
  view: StoreView,
  edit: StackEdit,
  spec: ServiceSpec,
  { path, mount }: DatabaseFiles,
): boolean {
  const nodes = [...view.all("node")].filter((node) => constraintsAllow(spec.task, node));
  // Two nodes have the same key if they reach the same data, as on a network share.
  const keys = new Set(nodes.map((node) => storageKeyOn(node, path)));
  const isSharedBetweenNodes = keys.size < nodes.length;
  if (isGlobal({ spec })) return isSharedBetweenNodes;
  const stored = view.byName("service", specName(spec));
  const service = {
    id: "",
    ...stored,
    spec,
    isReleased: edit.isWholeStack || Boolean(stored?.isReleased),
  };
  if (isSingleReplica(service)) return false;
  if (isSharedBetweenNodes) return true;
  if (mustSpreadReplicas(service) || path.includes("{{.Node.")) return false;
  const task = taskOfSlot(service, 1);
  const volume = volumeOfMount(task, mount);
  const isTracked = trackedVolumesOf(view, service, task).some(({ name }) => name === volume?.name);
  // Replicas end up on one node if they use a tracked volume, or a host path under `skep deploy`.
  const isHostPath = hostMountsOf(task, nodes).some((hostMount) => hostMount.mount === mount);
  // `madeFolders` records which nodes hold the service's data at host paths.
  const staysTogether =
    (service.isReleased || Boolean(stored?.madeFolders)) && hostPathPolicyOf(spec) !== "free";
  return keys.size === 1 || isTracked || (isHostPath && staysTogether);
}

function wouldRun(view: StoreView, edit: StackEdit, spec: ServiceSpec): boolean {
  if (spec.replicated?.replicas === 0) return false;
  const stored = edit.requested.includes(spec) ? undefined : view.byName("service", specName(spec));
  return stored === undefined || !(stored.stopped || isFencedByHandover(stored));
}

function opensSameFiles(
  view: StoreView,
  other: ServiceSpec,
  files: DatabaseFiles,
  keys: readonly string[],
): boolean {
  const otherFiles = exclusiveFilesOf(other);
  if (otherFiles === undefined || !areSameKind(files, otherFiles)) return false;
  const known = new Set(keys);
  return storageKeysOf(view, other, otherFiles).some((key) => known.has(key));
}

/** The data directories that the service's tasks may get, on all nodes that its constraints allow. */
function storageKeysOf(view: StoreView, spec: ServiceSpec, files: DatabaseFiles): string[] {
  const slots = Math.min(Math.max(desiredReplicas({ spec }), 1), slotsMax);
  const paths = new Set(Array.from({ length: slots }, (_, index) => pathOfSlot(files, index + 1)));
  return [...view.all("node")]
    .filter((node) => constraintsAllow(spec.task, node))
    .flatMap((node) => [...paths].map((path) => storageKeyOn(node, path)));
}

// Whether the edit creates or worsens the conflict. A pre-existing one must not block every deploy of its stack.
function addsConflict(view: StoreView, spec: ServiceSpec): boolean {
  const stored = view.byName("service", specName(spec))?.spec ?? null;
  const [before, after] = [stored, spec].map((version) => exclusiveFilesOf(version)?.path);
  const placementOf = (version: ServiceSpec | null) => [
    version?.task?.placement?.constraints ?? [],
    mustSpreadReplicas({ id: "", spec: version }),
  ];
  return (
    before !== after ||
    maxReplicasOf({ spec }) > maxReplicasOf({ spec: stored }) ||
    !isDeepStrictEqual(placementOf(stored), placementOf(spec))
  );
}
