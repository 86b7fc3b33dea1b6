import type { Task } from "../gen/skep/Task.ts";
import { atLeast } from "./task-state.ts";

// A successor that needs the place of the task that it replaces cannot be prepared while that one runs. Its node
// prepares a copy instead, which needs no place, and removes it again (decision 0033).

const separator = "-trial-";

/** The id of the copy. `unique` differs for each trial, because a node cannot use an id again that it is removing. */
export function trialIdOf(taskId: string, unique: string): string {
  return `${taskId}${separator}${unique.slice(-4)}`;
}

/** The id of the task for which this id stands. That is the id itself, unless it is that of a trial. */
export function triedTaskId(id: string): string {
  const end = id.indexOf(separator);
  return end < 0 ? id : id.slice(0, end);
}

/** The node that is trying the task now, or "". */
export function trialNodeOf({ trial, status, desiredState }: Task): string {
  if (!trial || trial.passed || atLeast(desiredState, "SHUTDOWN")) return "";
  return atLeast(status?.state ?? "NEW", "ASSIGNED") ? "" : trial.nodeId;
}
