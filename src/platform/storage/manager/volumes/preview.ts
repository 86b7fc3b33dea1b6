import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { hasNamedVolumes, namedVolumesOf } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { PinnedTask } from "../../../../scheduler/filters/pin.ts";
import type { NodeInfo } from "../../../../scheduler/node-info.ts";
import { placeBatch } from "../../../../scheduler/schedule.ts";
import { SchedulingPass, type Unplaced } from "../../../../scheduler/scheduling-pass.ts";
import { anchorOf } from "../../../../scheduler/volumes/anchor.ts";
import { placeWithVolumes } from "../../../../scheduler/volumes/place-with-volumes.ts";
import { writeHomes } from "../../../../scheduler/volumes/write-homes.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { conditionOf } from "./describe-volume.ts";
import type { TransferContext } from "./start-transfer.ts";
import { volumeReconciler } from "./volume-reconciler.ts";

// The part of a dry run that concerns volumes. `scratch` is a transaction that is never committed.

/**
 * Finding managed volumes, recording users, finding the home and planning a move each take a round of the
 * reconciler.
 */
const rounds = 6;

/** Writes the proposed service and its new tasks to `scratch`, and runs the volume reconciler on them. */
export function previewService(
  scratch: Transaction,
  service: Service,
  waiting: readonly Task[],
  context: TransferContext,
): void {
  const stored = scratch.get("service", service.id);
  // A service that gives up its last volume frees it for the later ones.
  if (![service, stored].some((version) => hasNamedVolumes(version?.spec?.task))) return;
  if (stored === undefined) scratch.create("service", service);
  else scratch.update("service", service);
  for (const task of waiting) if (!scratch.get("task", task.id)) scratch.create("task", task);
  for (let round = 0; round < rounds; round += 1) {
    const keys = [`service/${service.spec?.annotations?.name}`];
    for (const key of [...keys, ...volumesOf(scratch, service).map(({ id }) => `volume/${id}`)]) {
      for (const change of volumeReconciler.reconcile(scratch, key, context).changes)
        change(scratch);
    }
  }
}

/** Pins tasks with volumes to the nodes that they would get, and explains those that would stay pending. */
export function pinForPreview(
  scratch: Transaction,
  tasks: readonly Task[],
  nodes: readonly NodeInfo[],
  nowMs: number,
): { readonly tasks: PinnedTask[]; readonly unplaced: Unplaced[] } {
  const pass = new SchedulingPass(nowMs);
  // `addNodes` is a generator, so run it to completion.
  for (const _ of pass.addNodes(nodes.toSorted((a, b) => (a.node.id < b.node.id ? -1 : 1))));
  const place = (batch: readonly Task[]) => [placeBatch(pass, batch)];
  const unplaced: Unplaced[] = [];
  const pinned = tasks.flatMap((original): PinnedTask[] => {
    // The reconciler may have added managed volumes (`kept`) to the task in `scratch`.
    const kept = scratch.get("task", original.id)?.kept;
    const task = kept ? { ...original, kept } : original;
    if (task.nodeId !== "" || !hasNamedVolumes(task.spec)) return [task];
    const volumes = volumesOfTask(scratch, task);
    const volumePlacement = anchorOf(scratch, task);
    // Without volumes, the task is placed together with all others.
    if (volumePlacement.kind === "free" && namedVolumesOf(task).length === 0) return [task];
    const isTransientWait = volumePlacement.kind === "wait" && volumePlacement.explanation === "";
    const knownNodeId =
      volumes.find(({ transfer }) => transfer !== null)?.transfer?.toNodeId ??
      (isTransientWait ? volumes.find(({ home }) => home !== null)?.home?.nodeId : undefined);
    if (knownNodeId !== undefined) return [pinTo(task, knownNodeId)];
    if (isTransientWait) return [task];
    const steps = placeWithVolumes(() => scratch, pass, [task], place);
    const results = [...steps].filter((placed) => placed !== undefined);
    unplaced.push(...results.flatMap((placed) => placed.unplaced));
    const [assignment] = results.flatMap((placed) => placed.assignments);
    if (assignment === undefined) return [];
    writeHomes(scratch, task, assignment.nodeId);
    return [pinTo(task, assignment.nodeId)];
  });
  return { tasks: pinned, unplaced };
}

/** Says what would happen to each volume of the service. */
export function previewNotes(view: StoreView, service: Service): string[] {
  return volumesOf(view, service).map((volume) => {
    const { id, home, transfer } = volume;
    const target = view.get("node", transfer?.toNodeId ?? "");
    if (transfer?.kind === "TRANSFER_MOVE" && target !== undefined) {
      return `volume ${id} would move from node ${home?.hostname} to node ${hostnameOf(target)}`;
    }
    const { note } = conditionOf(view, volume);
    if (note !== "") return note;
    const verb = home?.copyId === "" ? "would be created" : "stays";
    return `volume ${id} ${verb} on node ${home?.hostname}`;
  });
}

// Skips the availability and constraint filters, since the node has already been checked.
function pinTo(task: Task, nodeId: string): PinnedTask {
  return { ...task, pin: { nodeId, waivesAvailability: true, waivesConstraints: true } };
}

function volumesOf(view: StoreView, service: Service): Volume[] {
  const name = nameOf(service);
  return [...view.all("volume")]
    .filter((volume) => currentUsersOf(volume).includes(name))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}
