import type { Node } from "../../../../gen/skep/Node.ts";
import type { Run } from "../../../../gen/skep/Run.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  hasEnded,
  isComplete,
  isOnDownNode,
  isShuttingDown,
  isUnassigned,
} from "../../../../manager/orchestrator/task-queries.ts";
import { isOpen } from "../../../../model/runs/run-history.ts";
import { type RunResult, withResult, withTasks } from "./run-result.ts";

/** A one-off command's task and its node, each undefined if there is none. */
export interface OneOffState {
  readonly task: Task | undefined;
  readonly node: Node | undefined;
}

/** Brings the run of a one-off command up to date. Returns `run` itself if it is. */
export function settleOneOffRun(run: Run, state: OneOffState, nowMs: number): Run {
  if (!isOpen(run)) return run;
  const { task, node } = state;
  const settled = withTasks(run, task ? [task] : []);
  if (!run.oneOff?.isDetached) return withResult(settled, attachedResult(run, task), nowMs);
  const result = detachedResult(run, state);
  // Stop the command while there is time for its grace period.
  if (result.outcome === "RUN_OPEN" && run.stopReason === "" && isShuttingDown(node))
    return { ...settled, stopReason: `node ${node?.description?.hostname} was shut down` };
  return withResult(settled, result, nowMs);
}

// The call that relays the command writes its exit code or error, together with the removal of the task.
function attachedResult({ stopReason, exitCode, error }: Run, task: Task | undefined): RunResult {
  if (task && task.desiredState !== "REMOVE") return { outcome: "RUN_OPEN" };
  if (stopReason !== "") return { outcome: "RUN_CANCELLED" };
  if (exitCode === 0) return { outcome: "RUN_SUCCEEDED" };
  const reason = exitCode ? `non-zero exit (${exitCode})` : "the connection to its client was lost";
  return { outcome: "RUN_FAILED", error: error || reason };
}

function detachedResult({ stopReason }: Run, { task, node }: OneOffState): RunResult {
  if (task === undefined) return { outcome: "RUN_FAILED", error: "its node was lost" };
  if (isComplete(task)) return { outcome: "RUN_SUCCEEDED", task };
  const { err = "", message = "" } = task.status ?? {};
  const isDown = isOnDownNode(task, { get: () => node });
  if (stopReason !== "" && hasEnded(task)) return { outcome: "RUN_CANCELLED", task };
  if (stopReason !== "" && (isUnassigned(task) || isDown)) return { outcome: "RUN_CANCELLED" };
  // A command that fits nowhere must not start hours later, when nobody expects it.
  if (hasEnded(task) || (isUnassigned(task) && err !== ""))
    return { outcome: "RUN_FAILED", task, error: err || message };
  // The command may still be running there, and its node reports the result when it returns.
  return { outcome: "RUN_OPEN", error: isDown ? "its node is down" : "" };
}
