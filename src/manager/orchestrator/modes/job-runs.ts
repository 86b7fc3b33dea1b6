import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { jobTimeoutMs, timeoutCause } from "../../../model/job-timeout.ts";
import { cancellationOf } from "../../../model/runs/last-run.ts";
import { isGlobalJob } from "../../../model/service-mode.ts";
import { timestampMs } from "../../../model/time.ts";
import type { Action } from "../actions.ts";
import { createdAtMs, isComplete, isLive, isUnassigned, shouldRun } from "../task-queries.ts";
import { splitByIteration } from "./replicated-job.ts";

/** When the job's current run started; undefined if no run is in progress. */
export function runningSinceMs(job: Service, tasks: Iterable<Task>): number | undefined {
  const { current } = splitByIteration(job, tasks);
  const live = current.filter(isLive);
  if (live.length === 0) return undefined;
  const sinceMs = Math.max(timestampMs(job.jobStatus?.lastExecution), timestampMs(job.startedAt));
  if (!isGlobalJob(job) || !current.some(isComplete)) return sinceMs;
  // A node that joins later runs a global job long after the others, so count from the unfinished nodes' first task.
  const unfinishedNodeIds = new Set(live.map(({ nodeId }) => nodeId));
  const attempts = current.filter(({ nodeId }) => unfinishedNodeIds.has(nodeId));
  return Math.max(sinceMs, Math.min(...attempts.map(createdAtMs)));
}

/** When the current run reaches its time limit. A changed limit also applies to a run in progress. */
export function deadlineOf(
  job: Service,
  tasks: Iterable<Task>,
): { atMs: number; limitMs: number } | undefined {
  const limitMs = jobTimeoutMs(job.spec);
  if (limitMs === undefined || job.stopped || job.jobStatus?.exceededLimitMs) return undefined;
  const sinceMs = runningSinceMs(job, tasks);
  return sinceMs === undefined ? undefined : { atMs: sinceMs + limitMs, limitMs };
}

/** Fails the tasks of a run that has exceeded its limit. They get no replacement. */
export function failTimedOutRun(job: Service, tasks: Iterable<Task>, limitMs: number): Action[] {
  const { current, actions } = splitByIteration(job, tasks);
  const err = timeoutCause(limitMs);
  for (const task of current.filter((run) => shouldRun(run) && !isComplete(run))) {
    actions.push(
      { kind: "setObserved", taskId: task.id, state: "REJECTED", message: "timed out", err },
      // Use SHUTDOWN even for unassigned tasks, so that they remain to show why the run failed.
      { kind: "setDesired", taskId: task.id, desired: "SHUTDOWN" },
    );
  }
  return actions;
}

/** Stops the tasks of a cancelled run. They get no replacement. */
export function stopCancelledRun(service: Service, tasks: Iterable<Task>): Action[] {
  const { current, actions } = splitByIteration(service, tasks);
  const err = cancellationOf(service);
  for (const task of current.filter((one) => shouldRun(one) && !isComplete(one))) {
    // A task without a node remains too, so that clients see that the run has ended.
    if (isUnassigned(task))
      actions.push({
        kind: "setObserved",
        taskId: task.id,
        state: "REJECTED",
        message: "cancelled",
        err,
      });
    actions.push({ kind: "setDesired", taskId: task.id, desired: "SHUTDOWN" });
  }
  return actions;
}
