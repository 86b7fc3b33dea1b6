import type { Task } from "../../gen/skep/Task.ts";
import { isNodeFault } from "../../model/pressure.ts";
import { hasEnded, observedAtMs, specVersionOf } from "./task-facts.ts";

/** The pause after the first, second and further rejections in a row by one node. */
const pausesMs = [0, 5_000, 10_000, 20_000, 30_000];
const pauseMaxMs = 30_000;

/**
 * The newest tasks of this spec version in a slot, as long as they were rejected for faults of their nodes. The reaper
 * keeps them.
 */
export function lastNodeFaults(tasksOfSlot: readonly Task[], specVersion: number): Task[] {
  if (!tasksOfSlot.some(isNodeFault)) return [];
  const ended = tasksOfSlot.filter((task) => specVersionOf(task) === specVersion && hasEnded(task));
  const from = ended.findLastIndex((task) => !isNodeFault(task)) + 1;
  return ended.slice(from).slice(-pausesMs.length);
}

/** Whether nodes have rejected so many of these tasks that the next one probably has nowhere else to go. */
export function keepGettingRejected(tasks: readonly Task[]): boolean {
  return tasks.filter(isNodeFault).length >= pausesMs.length;
}

/**
 * When the slot may get its next task after faults of nodes; 0 without any. It goes to another node at once. Only when
 * the rejections repeat, because the task has nowhere else to go, are there pauses.
 */
export function afterNodeFaultsMs(tasksOfSlot: readonly Task[], specVersion: number): number {
  const faults = lastNodeFaults(tasksOfSlot, specVersion);
  const last = faults.at(-1);
  if (last === undefined) return 0;
  const repeats = faults.filter(({ nodeId }) => nodeId === last.nodeId).length;
  const pauseMs = faults.length === pausesMs.length ? pauseMaxMs : (pausesMs[repeats - 1] ?? 0);
  return pauseMs === 0 ? 0 : observedAtMs(last) + pauseMs;
}
