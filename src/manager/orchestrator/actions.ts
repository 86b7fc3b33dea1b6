import type { Origin } from "../../gen/skep/Origin.ts";
import type { RevisionOutcome } from "../../gen/skep/RevisionOutcome.ts";
import type { SpecHistory } from "../../gen/skep/SpecHistory.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskState } from "../../gen/skep/TaskState.ts";
import type { Trial } from "../../gen/skep/Trial.ts";
import type { UpdateStatus } from "../../gen/skep/UpdateStatus.ts";

/** The desired states of a task. Except by `adopt`, they only change in the order READY, RUNNING, COMPLETE, SHUTDOWN, REMOVE. */
export type DesiredState = Extract<
  TaskState,
  "READY" | "RUNNING" | "COMPLETE" | "SHUTDOWN" | "REMOVE"
>;

/** The actions that orchestration decisions return. `apply-action.ts` applies them. */
export type Action =
  | {
      readonly kind: "createTask";
      readonly task: Task;
      /** The spec version that the decision was based on, if the task has an older one. */
      readonly specVersion?: number;
    }
  | { readonly kind: "setDesired"; readonly taskId: string; readonly desired: DesiredState }
  /** Updates a task in place to this spec version, for settings that need no new container. */
  | { readonly kind: "updateTask"; readonly taskId: string; readonly specVersion: number }
  /** Stops a task in such a way that it is replaced whatever its restart policy says. */
  | { readonly kind: "interrupt"; readonly taskId: string }
  /** Revocably stops a task whose node is down, or refreshes the `unreachable` mark of such a task. */
  | { readonly kind: "setUnreachable"; readonly taskId: string; readonly isReplaced: boolean }
  /** Undoes the stop of an unreachable task, and removes the tasks that were made in its place. */
  | {
      readonly kind: "adopt";
      readonly taskId: string;
      readonly replacementIds: readonly string[];
      /** Replacements whose containers must be preserved, because they hold data that the adopted task lacks. */
      readonly divergedIds?: readonly string[];
    }
  /** Makes the stop of an unreachable task final. */
  | { readonly kind: "giveUp"; readonly taskId: string; readonly hasDiverged?: true }
  /**
   * Sets or clears the task's origin: the node on which its slot ran before a failover. Phase LEAVING starts a move
   * back to that node; clearing the origin cancels the move.
   */
  | { readonly kind: "setOrigin"; readonly taskId: string; readonly origin: Origin | undefined }
  /** Requests a preflight: a node checks that it can prepare a task that is not assigned yet. */
  | { readonly kind: "setPreflight"; readonly taskId: string; readonly trial: Trial }
  /** Sets an observed state that an agent cannot report (its node is lost) or must not decide (constraints). */
  | {
      readonly kind: "setObserved";
      readonly taskId: string;
      readonly state: "REJECTED" | "ORPHANED";
      readonly message: string;
      readonly err: string;
    }
  /** Marks a new task as failed because of its request error rate. */
  | { readonly kind: "failByTraffic"; readonly taskId: string; readonly reason: string }
  | {
      readonly kind: "setUpdateStatus";
      readonly serviceId: string;
      /** The spec version that the decision was based on. The action is ignored when there is a newer one. */
      readonly specVersion: number;
      readonly status: UpdateStatus;
      /** To be recorded for the current revision, when its update ends or fails. */
      readonly outcome?: RevisionOutcome;
    }
  | {
      readonly kind: "setSpecHistory";
      readonly serviceId: string;
      readonly specVersion: number;
      readonly specHistory: SpecHistory;
    }
  /**
   * "rollBack" starts a rollback to the previous spec, or abandons a failed rollback. "retryRollback" starts a paused
   * rollback again.
   */
  | {
      readonly kind: "rollBack" | "retryRollback";
      readonly serviceId: string;
      readonly specVersion: number;
      readonly status: UpdateStatus;
    }
  | { readonly kind: "removeTask"; readonly taskId: string }
  | { readonly kind: "removeService"; readonly serviceId: string }
  /** Decide again at this time, even if nothing changes. */
  | { readonly kind: "wakeAt"; readonly atMs: number };

/** The earliest time of all `wakeAt` actions. */
export function earliestWake(actions: readonly Action[]): number | undefined {
  let earliest: number | undefined;
  for (const action of actions) {
    if (action.kind === "wakeAt" && (earliest === undefined || action.atMs < earliest)) {
      earliest = action.atMs;
    }
  }
  return earliest;
}
