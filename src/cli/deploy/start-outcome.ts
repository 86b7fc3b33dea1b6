import type { StandingJson } from "../../api/wire/service.ts";

/** How far a service is after `stack start`. */
export type StartOutcome = "done" | "waiting" | "failed";

export interface StartState {
  /** Absent with older daemons. */
  readonly standing:
    | Pick<StandingJson, "State" | "Completed" | "Wanted" | "GivenUpTaskID">
    | undefined;
  /** Its tasks run, or it is a job. */
  readonly isUp: boolean;
  /** Another service of this start needs it to have completed. */
  readonly isAwaited: boolean;
  /** It has got a task since the start. */
  readonly hasNewTask: boolean;
}

/** Pure: a migration that `skep env` has changed runs at the start. One that failed before the stop holds nothing up. */
export function startOutcome({ standing, isUp, isAwaited, hasNewTask }: StartState): StartOutcome {
  if (!isAwaited || standing === undefined) {
    if (isUp) return "done";
    return standing?.GivenUpTaskID ? "failed" : "waiting";
  }
  const { State, Completed, Wanted, GivenUpTaskID } = standing;
  if (Completed >= Wanted || State === "stopped" || State === "scheduled") return "done";
  if (GivenUpTaskID || State === "failed") return hasNewTask ? "failed" : "done";
  return "waiting";
}
