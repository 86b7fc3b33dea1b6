import type { Task } from "../gen/skep/Task.ts";
import { reasonOf } from "./reasons.ts";
import { isTerminal } from "./task-state.ts";

/** The status message of a task that the manager has rejected because its node no longer meets the constraints. */
export const noLongerFits = "assigned node no longer meets constraints";

/**
 * Whether the task's container may still be running. It may until its node has reported the end of the task. When the
 * manager rejects a task, the container keeps running until the node has been told, which then replaces the manager's
 * message and reason by its own.
 */
export function mayStillRun({ status }: Pick<Task, "status">): boolean {
  if (status === null || !isTerminal(status.state)) return true;
  return status.state === "REJECTED" && reasonOf({ status })?.kind === "evicted";
}

/** Whether the task's addresses are in use. After its end, they may lead to other tasks for a while (decision 0193). */
export function keepsAddresses(task: Pick<Task, "status" | "forwarding">): boolean {
  return mayStillRun(task) || Boolean(task.forwarding);
}
