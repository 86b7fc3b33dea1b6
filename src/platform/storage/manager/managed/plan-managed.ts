import { isDeepStrictEqual } from "node:util";
import type { Kept } from "../../../../gen/skep/Kept.ts";
import type { KeptVolume } from "../../../../gen/skep/KeptVolume.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  hasEnded,
  isUnassigned,
  shouldRun,
} from "../../../../manager/orchestrator/task-queries.ts";
import {
  defaultHostnameOf,
  mayKeepHostname,
  slotNameOf,
  writesPersistentData,
} from "../../../../model/managed/hostnames.ts";
import {
  destinationMountOf,
  type FoundManagedVolume,
  findManagedVolumes,
  isInService,
  managedPathsOn,
  managedVolumesOf,
} from "../../../../model/managed/managed-volumes.ts";
import {
  requiredManagedVolumesOf,
  writesCopiedVolume,
} from "../../../../model/managed/shared-copies.ts";
import {
  managedSlotOf,
  mayHaveManagedVolumes,
  sharedVolumeNamesOf,
} from "../../../../model/mounts/managed-paths.ts";
import { desiredReplicas, isGlobal, isGlobalJob } from "../../../../model/service-mode.ts";
import { atLeast } from "../../../../model/task-state.ts";
import { activeCopiesOf, activeCopyOn } from "../../../../model/volumes/copies.ts";
import { mustSpreadReplicas } from "../../../../model/volumes/sharing.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The most hostnames stored per service. Other slots only retain theirs while they have a task in the history. */
export const hostnamesMax = 256;

export const emptyManagedState: Kept = { volumes: [], hostnames: [], superseded: [] };

/** The objects that change. */
export interface ManagedVolumesPlan {
  readonly services: readonly Service[];
  readonly tasks: readonly Task[];
}

/**
 * Reconciles the `kept` field of a service and its live tasks with the data on the nodes. That field lists the state
 * that persists across tasks without being in the spec: hostnames, and the managed volumes that Skep creates itself.
 */
export function planManagedVolumes(
  view: StoreView,
  service: Service | undefined,
): ManagedVolumesPlan {
  if (
    !service ||
    service.pendingDelete ||
    !(service.kept || mayHaveManagedVolumes(service.spec?.task))
  )
    return { services: [], tasks: [] };
  const found = findManagedVolumes(view, service);
  const live = view.tasksOfService(service.id).filter((task) => shouldRun(task) && !hasEnded(task));
  const superseded = found.flatMap((data) => (isSuperseded(service, live, data) ? data.name : []));
  const next = { ...service, kept: { ...emptyManagedState, superseded } };
  const kept = {
    volumes: slotsOf(view, service, found).flatMap((slot) =>
      managedVolumesOf(view, next, taskOfSlot(service, slot), found),
    ),
    hostnames: hostnamesOf(service, live),
    superseded,
  };
  return {
    services: isDeepStrictEqual(kept, service.kept ?? emptyManagedState)
      ? []
      : [{ ...service, kept }],
    tasks: live.flatMap((task) => {
      // Another service copies this task's volume, so further writes to it would be missing from the copy.
      if (!isUnassigned(task) && writesCopiedVolume(view, next, task))
        return markForReplacement(task);
      const required = requiredManagedVolumesOf(view, next, task, found);
      return planTaskUpdate(view, task, required, found) ?? [];
    }),
  };
}

// Once a slot serves from a new mount, its previous managed volume is stale until the spec reverts to it.
function isSuperseded(
  service: Service,
  live: readonly Task[],
  { name, slot }: FoundManagedVolume,
): boolean {
  if (!destinationMountOf(taskOfSlot(service, slot), name)) return false;
  if (service.kept?.superseded.includes(name)) return true;
  const tasks = live.filter((task) => (task.slot || 1) === slot);
  return (
    tasks.length > 0 && tasks.every((task) => isInService(task) && destinationMountOf(task, name))
  );
}

function markForReplacement(task: Task): Task {
  return { ...task, desiredState: "SHUTDOWN", moving: true };
}

function slotsOf(
  view: StoreView,
  service: Service,
  found: readonly FoundManagedVolume[],
): number[] {
  if (isGlobal(service) || isGlobalJob(service)) return [0];
  // A service that is scaled to zero retains the volumes of all its slots.
  const replicas = desiredReplicas(service) || Infinity;
  return [...new Set(found.map(({ slot }) => slot))].filter(
    (slot) => slot <= replicas || view.tasksOfSlot(service.id, slot).length > 0,
  );
}

// Updates the task's list of managed volumes, or replaces the task if their data is on another node. That happens when
// a program first writes on shutdown, after its successor was placed. Returns undefined if nothing changes.
function planTaskUpdate(
  view: StoreView,
  task: Task,
  required: KeptVolume[],
  found: readonly FoundManagedVolume[],
): Task | undefined {
  const current = task.kept?.volumes ?? [];
  if (isDeepStrictEqual(current, required)) return undefined;
  const node = view.get("node", task.nodeId);
  const service = view.get("service", task.serviceId);
  // The slots of a replicated job count from 0.
  const isGlobalTask = task.slot === 0 && !service?.spec?.replicatedJob;
  const isOnTaskNode = ({ name }: KeptVolume): boolean => {
    if (isUnassigned(task) || current.some((volume) => volume.name === name)) return true;
    if (isGlobalTask) return activeCopyOn(node, name)?.isEmpty === false;
    const expectedNodeId = found.find((data) => data.name === name)?.expectedNodeId;
    return (validNodeIdOf(view, name) ?? expectedNodeId) === task.nodeId;
  };
  const paths = !isGlobalTask && node?.description ? managedPathsOn(node, task) : [];
  const volumesElsewhere = required.filter(
    (volume) =>
      !isOnTaskNode(volume) && paths.includes(volume.path) && !isSplitFile(view, task, volume),
  );
  if (volumesElsewhere.length > 0) {
    // A job that has begun may not be safe to run twice.
    if (task.jobIteration && atLeast(task.status?.state ?? "NEW", "STARTING")) return undefined;
    if (!mayReplaceGradually(view, task, volumesElsewhere)) return markForReplacement(task);
    // `moving` alone asks for a replacement, and leaves the task running meanwhile.
    return task.moving ? undefined : { ...task, moving: true };
  }
  const volumes = required.filter(isOnTaskNode);
  return isDeepStrictEqual(current, volumes)
    ? undefined
    : { ...task, kept: { ...emptyManagedState, volumes } };
}

/** Replicas that must run on different nodes keep their own copies of a shared file. */
function isSplitFile(view: StoreView, task: Task, { name }: KeptVolume): boolean {
  const service = view.get("service", task.serviceId);
  return (
    service !== undefined &&
    mustSpreadReplicas(service) &&
    sharedVolumeNamesOf(managedSlotOf(task)).includes(name)
  );
}

/**
 * Whether the task may keep running until it is replaced. The first write to a shared file affects all replicas on
 * other nodes at once, and stopping them together could take the service down.
 */
function mayReplaceGradually(
  view: StoreView,
  task: Task,
  volumesElsewhere: readonly KeptVolume[],
): boolean {
  const spec = view.get("service", task.serviceId)?.spec ?? null;
  const sharedNames = sharedVolumeNamesOf(managedSlotOf(task));
  return (
    isInService(task) &&
    desiredReplicas({ spec }) > 1 &&
    volumesElsewhere.every(({ name }) => sharedNames.includes(name))
  );
}

/**
 * The node with the valid copy of a volume. Until a home node is recorded, this is the node of a live task that has
 * written to it. With a shared file there can be several such nodes, so the choice must be the same for all tasks.
 */
function validNodeIdOf(view: StoreView, name: string): string | undefined {
  const home = view.get("volume", name)?.home;
  if (home) return home.nodeId;
  const writers = activeCopiesOf(view.all("node"), name)
    .filter(({ copy }) => !copy.isEmpty)
    .flatMap(({ node }) => view.tasksOfNode(node.id))
    .filter((task) => shouldRun(task) && !hasEnded(task) && !isUnassigned(task))
    .filter((task) => {
      if (!mayHaveManagedVolumes(task.spec)) return false;
      const service = view.get("service", task.serviceId);
      return (
        service !== undefined &&
        requiredManagedVolumesOf(view, service, task).some((volume) => volume.name === name)
      );
    });
  return (writers.find((task) => volumeNamed(task, name)) ?? writers[0])?.nodeId;
}

function hostnamesOf(service: Service, live: readonly Task[]): Kept["hostnames"] {
  const names = new Map(service.kept?.hostnames.map(({ slot, hostname }) => [slot, hostname]));
  const serving = live.filter(
    (task) => isInService(task) && writesPersistentData(service, task) && mayKeepHostname(task),
  );
  for (const task of serving.sort((a, b) => (a.id < b.id ? -1 : 1)))
    names.set(slotNameOf(task), defaultHostnameOf(task));
  return [...names].slice(0, hostnamesMax).map(([slot, hostname]) => ({ slot, hostname }));
}
