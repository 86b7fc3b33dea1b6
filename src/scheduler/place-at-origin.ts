import type { Task } from "../gen/skep/Task.ts";
import { mayHaveStorage } from "../model/volumes/task-volumes.ts";
import type { VolumeView } from "../model/volumes/volume-view.ts";
import { acceptsTasks } from "./filters/ready.ts";
import { groupKeyOf } from "./node-info.ts";
import type { Assignment, Placements, SchedulingPass, Unplaced } from "./scheduling-pass.ts";
import { keepsFailing } from "./spread.ts";
import { fencedAnchorOf } from "./volumes/database-fence.ts";

/**
 * Places tasks on their origin, the node that their slot had before a failover, if possible. Returns the tasks that may
 * go elsewhere.
 */
export function* placeAtOrigins(
  view: () => VolumeView,
  pass: SchedulingPass,
  batch: readonly Task[],
): Generator<Placements, readonly Task[]> {
  if (!batch.some(({ origin }) => origin)) return batch;
  const assignments: Assignment[] = [];
  const unplaced: Unplaced[] = [];
  const others: Task[] = [];
  for (const task of batch) {
    const nodeId = usableOriginOf(view(), pass, task);
    const placed = nodeId ? pass.placePreassigned({ ...task, nodeId }) : undefined;
    if (placed?.assignments.length) assignments.push(...placed.assignments);
    else if (placed && replacesRunningTask(view(), task)) unplaced.push(...placed.unplaced);
    else others.push(task);
  }
  if (assignments.length > 0) pass.sortAgain();
  yield { assignments, unplaced };
  return others;
}

/** Whether the task's volumes and bind mounts leave it free to run on its origin. */
export function dataAllowsOrigin(view: VolumeView, task: Task): boolean {
  const { origin, spec } = task;
  if (!origin) return false;
  if (!mayHaveStorage(spec)) return true;
  const restriction = fencedAnchorOf(view, task);
  const isAllowed =
    restriction.kind === "free" ||
    (restriction.kind === "some" && !restriction.excluded.includes(origin.nodeId));
  if (!isAllowed) return false;
  if (origin.phase === "ORIGIN_FAILBACK") return true;
  // Except in a failback, the node that the task's data prefers wins over the origin.
  const preferred = view.get("node", restriction.preferred);
  const prefersOtherNode =
    preferred !== undefined && preferred.id !== origin.nodeId && acceptsTasks(preferred);
  return !prefersOtherNode;
}

/** Whether the task exists only to move a slot back, so that any other node would gain nothing. */
function replacesRunningTask(view: VolumeView, { serviceId, slot, origin }: Task): boolean {
  const isLeaving = (other: Task) =>
    other.origin?.phase === "ORIGIN_LEAVING" && other.desiredState === "RUNNING";
  return origin?.phase === "ORIGIN_FAILBACK" && view.tasksOfSlot(serviceId, slot).some(isLeaving);
}

function usableOriginOf(view: VolumeView, pass: SchedulingPass, task: Task): string | undefined {
  const load = task.origin && task.nodeId === "" ? pass.loadOf(task.origin.nodeId) : undefined;
  if (load === undefined || !dataAllowsOrigin(view, task)) return undefined;
  if (task.origin?.phase === "ORIGIN_FAILBACK") return load.id;
  const avoidanceOf = pass.avoidanceFor(task);
  const isAvoided = avoidanceOf(load) > 0 || keepsFailing(load, groupKeyOf(task), pass.nowMs);
  return isAvoided ? undefined : load.id;
}
