import type { Task } from "../gen/skep/Task.ts";
import { reasonOf } from "./reasons.ts";
import { atLeast } from "./task-state.ts";

/** The status message of a claim. Older managers know a claim by it. */
export const claimMessage = "waiting for the task that it replaces to stop";

/**
 * Whether the task has claimed the place of the task that it replaces, because it fits nowhere else. It is still
 * PENDING, but names that node, and its resources and ports are reserved there (decision 0033).
 */
export function hasClaim({ status, desiredState }: Pick<Task, "status" | "desiredState">): boolean {
  return (
    status?.state === "PENDING" &&
    reasonOf({ status })?.kind === "claim" &&
    !atLeast(desiredState, "SHUTDOWN")
  );
}
