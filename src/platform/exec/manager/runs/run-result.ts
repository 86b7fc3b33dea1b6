import type { Run } from "../../../../gen/skep/Run.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { observedAtMs, observedState } from "../../../../manager/orchestrator/task-queries.ts";
import { atLeast } from "../../../../model/task-state.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";

/** A run names at most so many tasks. The logs of earlier ones are found only through their service. */
export const runTasksMax = 50;
/** Longer errors are cut. */
const errorLengthMax = 500;

export interface RunResult {
  readonly outcome: Run["outcome"];
  /** The task whose exit code and time are the run's. */
  readonly task?: Task | undefined;
  /** Why the run has failed. For an open run: why its last attempt has failed, or why it waits. */
  readonly error?: string | undefined;
}

/** Adds the tasks that may have a log. `tasks` are sorted from oldest to newest. */
export function withTasks(run: Run, tasks: readonly Task[]): Run {
  const known = new Set(run.tasks.map(({ id }) => id));
  const added = tasks
    .filter((task) => task.nodeId !== "" && atLeast(observedState(task), "STARTING"))
    .slice(-runTasksMax)
    .filter(({ id }) => !known.has(id))
    .map(({ id, nodeId }) => ({ id, nodeId }));
  return added.length === 0 ? run : { ...run, tasks: [...run.tasks, ...added].slice(-runTasksMax) };
}

/** Returns `run` itself if it has this result already. */
export function withResult(run: Run, result: RunResult, nowMs: number): Run {
  const { outcome, task } = result;
  const error = (result.error ?? "").slice(0, errorLengthMax);
  if (outcome === run.outcome && (outcome !== "RUN_OPEN" || error === run.error)) return run;
  // `_exitCode` is protobuf's presence marker for the optional field.
  const { exitCode: _before, _exitCode, ...rest } = run;
  if (outcome === "RUN_OPEN") return { ...rest, outcome, error, endedAt: null };
  const exitCode = task ? exitCodeOf(task) : run.exitCode;
  const endedAtMs = Math.max(timestampMs(run.createdAt), (task && observedAtMs(task)) || nowMs);
  return {
    ...rest,
    outcome,
    error,
    endedAt: toTimestamp(endedAtMs),
    ...(exitCode !== undefined && { exitCode }),
  };
}

// A status has the code 0 also if no process has exited.
function exitCodeOf(task: Task): number | undefined {
  return observedState(task) === "COMPLETE" ? 0 : task.status?.container?.exitCode || undefined;
}
