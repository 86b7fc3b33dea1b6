import type { FailedRun } from "../../../../gen/skep/FailedRun.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Task } from "../../../../gen/skep/Task.ts";

/** Why a slot has no running task. "blocked" means that something prevents the task from starting. */
export type Cause =
  | { readonly kind: "failure" | "blocked" | "stuck"; readonly task: Task }
  | { readonly kind: "node-down"; readonly node: Node }
  /** The restart policy allows no further attempt. `after` is what ended the last one. */
  | { readonly kind: "given-up"; readonly after: Cause | undefined }
  /** A global service has no slots: no node meets its constraints, or no matching node is active. */
  | { readonly kind: "no-match" | "no-active-node" };

/** What is wrong with the tasks of a service. */
export type Fault =
  | { readonly kind: "crash-loop" | "volume" | "replicas" | "job-waits"; readonly cause: Cause }
  /** The tasks are running, but requests to the service's routes fail. */
  | { readonly kind: "outage" }
  | { readonly kind: "job-overdue"; readonly sinceMs: number }
  | { readonly kind: "job-failed-before"; readonly run: FailedRun }
  | { readonly kind: "job-failed"; readonly task: Task };

/**
 * What is wrong with the update of a service. "held" means paused by a user, and "paused" means paused by a failure.
 */
export type UpdateFault =
  | { readonly kind: "held" | "stuck" }
  /** The task may be gone, or the status may name none. */
  | { readonly kind: "paused" | "rolling-back" | "rolled-back"; readonly taskId: string };
