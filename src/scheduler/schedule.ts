import type { Task } from "../gen/skep/Task.ts";
import { atLeast } from "../model/task-state.ts";
import { hasNode } from "./filters/pin.ts";
import { groupKeyOf, type NodeInfo } from "./node-info.ts";
import {
  type Assignment,
  type Placements,
  SchedulingPass,
  type Unplaced,
} from "./scheduling-pass.ts";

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
  for (const _ of pass.addNodes(nodes));
  const assignments: Assignment[] = [];
  const unplaced: Unplaced[] = [];
  for (const batch of batchesOf(input.tasks)) {
    const placed = placeBatch(pass, batch);
    for (const assignment of placed.assignments) assignments.push(assignment);
    for (const one of placed.unplaced) unplaced.push(one);
  }
  return { assignments, unplaced };
}

/** Groups the tasks that are placed together, in the order of `TaskQueue`. */
function batchesOf(tasks: Iterable<Task>): Task[][] {
  const preassigned: Task[] = [];
  const groups = new Map<string, Task[]>();
  for (const task of tasks) {
    if (hasNode(task)) {
      preassigned.push(task);
      continue;
    }
    const key = groupKeyOf(task);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [task]);
    else group.push(task);
  }
  return [preassigned, ...groups.values()];
}

/** Places tasks of one group, or tasks that are preassigned or pinned. */
export function placeBatch(pass: SchedulingPass, batch: readonly Task[]): Placements {
  const first = batch[0];
  if (first === undefined || !hasNode(first)) return pass.place(batch);
  const placed = batch.map((task) => pass.placePreassigned(task));
  return {
    assignments: placed.flatMap(({ assignments }) => assignments),
    unplaced: placed.flatMap(({ unplaced }) => unplaced),
  };
}
