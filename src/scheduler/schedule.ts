import type { Task } from "../gen/skep/Task.ts";
import { atLeast } from "../model/task-state.ts";
import { hasNode } from "./filters/pin.ts";
import { groupKeyOf, type NodeInfo } from "./node-info.ts";
import { type Placements, SchedulingPass } from "./scheduling-pass.ts";
import { priorityOf } from "./task-queue.ts";

/** Whether the task waits for a node: it is allocated, not assigned, and should run. */
export function needsScheduling(task: Pick<Task, "status" | "desiredState">): boolean {
  return task.status?.state === "PENDING" && !atLeast(task.desiredState, "SHUTDOWN");
}

/**
 * Decides where tasks run. Preassigned tasks, which already name a node, are only checked. This is a pure function:
 * equal input gives equal output, regardless of the order of the nodes.
 */
export function schedule(input: {
  readonly tasks: Iterable<Task>;
  readonly nodes: Iterable<NodeInfo>;
  readonly nowMs: number;
}): Placements {
  const nodes = [...input.nodes].sort((a, b) => (a.node.id < b.node.id ? -1 : 1));
  const pass = new SchedulingPass(input.nowMs);
  // `addNodes` is a generator, so run it to completion.
  for (const _ of pass.addNodes(nodes));
  return mergePlacements(batchesOf([...input.tasks]).map((batch) => placeBatch(pass, batch)));
}

/** Groups the tasks that are placed together, in the order of `TaskQueue`. */
function batchesOf(tasks: readonly Task[]): Task[][] {
  const free = tasks.filter((task) => !hasNode(task)).sort((a, b) => priorityOf(b) - priorityOf(a));
  return [tasks.filter(hasNode), ...Map.groupBy(free, groupKeyOf).values()];
}

/** Places tasks of one group, or tasks that are preassigned or pinned. */
export function placeBatch(pass: SchedulingPass, batch: readonly Task[]): Placements {
  const first = batch[0];
  if (first === undefined || !hasNode(first)) return pass.place(batch);
  return mergePlacements(batch.map((task) => pass.placePreassigned(task)));
}

function mergePlacements(placed: readonly Placements[]): Placements {
  return {
    assignments: placed.flatMap(({ assignments }) => assignments),
    unplaced: placed.flatMap(({ unplaced }) => unplaced),
  };
}
