import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { runningSinceMs } from "../../../../manager/orchestrator/modes/job-runs.ts";
import { nextRunMs, scheduleOf } from "../../../../model/job-schedule.ts";
import { jobTimeoutMs } from "../../../../model/job-timeout.ts";
import type { Fault } from "./fault.ts";

/** A run is overdue once it has missed two scheduled starts, or has overrun the first by this long. */
const overlapMsMax = 3_600_000;

/** Finds a fault in a running scheduled job: the run is overdue, or the previous one failed. */
export function scheduledJobFault(
  job: Service,
  tasks: readonly Task[],
  nowMs: number,
): Fault | undefined {
  const schedule = scheduleOf(job);
  const sinceMs = schedule && runningSinceMs(job, tasks);
  if (schedule === undefined || sinceMs === undefined) return undefined;
  const dueMs = nextRunMs(schedule, sinceMs);
  // A job with a timeout is never overdue, since the timeout defines how long a run may take.
  if (
    dueMs !== undefined &&
    schedule.overlap !== "replace" &&
    jobTimeoutMs(job.spec) === undefined
  ) {
    const lateMs = Math.min(
      dueMs + overlapMsMax,
      nextRunMs(schedule, dueMs) ?? Number.POSITIVE_INFINITY,
    );
    if (nowMs > lateMs) return { kind: "job-overdue", sinceMs };
  }
  const run = job.jobStatus?.failedRun;
  return run ? { kind: "job-failed-before", run } : undefined;
}
