import type { ServiceHealthJson } from "../../api/wire/service.ts";

/** The state of a service after `stack start`. */
export type StartOutcome = "done" | "waiting" | "failed";

export interface StartState {
  /** Absent if the leader has not evaluated the service. `GivenUpTaskID` names a failed task that will not be restarted. */
  readonly status:
    | Pick<ServiceHealthJson, "State" | "Completed" | "Wanted" | "GivenUpTaskID">
    | undefined;
  /** Whether the service's tasks are running. Always true for a job. */
  readonly isUp: boolean;
  /** Whether another service being started waits for this one to complete. */
  readonly isAwaited: boolean;
  /** Whether a task was created since the start. */
  readonly hasNewTask: boolean;
}

/**
 * An awaited job, such as a migration, reruns on start if `skep env` has changed it. Only a new failure counts: a
 * failure from before the stop does not block its dependants.
 */
export function startOutcome({ status, isUp, isAwaited, hasNewTask }: StartState): StartOutcome {
  if (!isAwaited || status === undefined) {
    if (isUp) return "done";
    return status?.GivenUpTaskID ? "failed" : "waiting";
  }
  const { State, Completed, Wanted, GivenUpTaskID } = status;
  if (Completed >= Wanted || State === "stopped" || State === "scheduled") return "done";
  if (GivenUpTaskID || State === "failed") return hasNewTask ? "failed" : "done";
  return "waiting";
}
