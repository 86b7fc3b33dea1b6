import {
  ClusterError,
  errorMessage,
  failedPrecondition,
  isClusterError,
} from "../../../base/errors.ts";
import type { Task } from "../../../gen/skep/Task.ts";

/** Whether the action of a `VolumeFilesRequest` changes the volume. */
export function isWriteAction(action: string): boolean {
  return action !== "stat" && action !== "read";
}

/** Throws FAILED_PRECONDITION unless managers may run a command in the task's container. */
export function checkCanExec({ id, serviceId, status }: Task): void {
  if (serviceId === "") {
    const text = `task ${id} stands for a standalone container; run the command on its own node`;
    throw failedPrecondition(text);
  }
  const state = status?.state ?? "NEW";
  // Allow STARTING, so that users can debug a health check that does not pass.
  if (state === "RUNNING" || state === "STARTING") return;
  const text = `task ${id} is not running: its state is ${state.toLowerCase()}`;
  throw failedPrecondition(text);
}

/** The exit code of a command whose connection was lost, as in ssh. */
export const lostExitCode = 255;

/** Whether a command may have reached its node, although the call that starts it has failed with `error`. */
export function mayHaveStarted(error: unknown): boolean {
  const wasInterrupted = isClusterError(
    error,
    "UNAVAILABLE",
    "CANCELLED",
    "DEADLINE_EXCEEDED",
    "INTERNAL",
  );
  // The detail sent=no marks a request that certainly had no effect.
  return wasInterrupted && error.details["sent"] !== "no";
}

/** The error to show when it is unknown whether the command ran. */
export function unknownOutcome(cause: unknown): ClusterError {
  const text = `${errorMessage(cause)}; the command may have run, so check before you repeat it`;
  return new ClusterError("UNAVAILABLE", text, { cause });
}
