import type { Task } from "../gen/skep/Task.ts";
import { reasonOf } from "./reasons.ts";
import { atLeast } from "./task-state.ts";

/** The status message of a task with a claim (see `hasClaim`). */
export const claimMessage = "waiting for the task that it replaces to stop";

/**
 * Whether the task fits on no other node, and has therefore claimed the capacity of the task that it replaces. Such a
 * task is still PENDING, but has its node id set, and its resources and ports are reserved there (decision 0033).
 */
export function hasClaim({ status, desiredState }: Pick<Task, "status" | "desiredState">): boolean {
  return (
    status?.state === "PENDING" &&
    reasonOf({ status })?.kind === "claim" &&
    !atLeast(desiredState, "SHUTDOWN")
  );
}
