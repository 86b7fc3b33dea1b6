import { must } from "../../base/assert.ts";
import { defined } from "../../base/defined.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { nextRunMs, scheduledUntilMs, scheduleOf } from "../../model/job-schedule.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { durationMs, timestampMs, toTimestamp } from "../../model/time.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";
import type { StoreView } from "../../store/store-view.ts";
import { failedRunOf } from "./modes/job-failure.ts";
import { runningSinceMs } from "./modes/job-runs.ts";
import { withRunEffect } from "./runs/run-effect.ts";
import { decideRun } from "./runs/run-facts.ts";
import { observedAtMs } from "./task-queries.ts";

/** What to do with a scheduled job now. */
export type ScheduleStep =
  | { readonly kind: "wait"; readonly untilMs: number | undefined }
  | { readonly kind: "run" }
  | { readonly kind: "skip" };

/** Time allowed for a task to stop, on top of its configured grace period. */
const stopMs = 30_000;

/** Decides whether a run is due, and what to do then. If several runs were missed, only one is started. */
export function nextScheduleStep(
  service: Service,
  tasks: readonly Task[],
  nowMs: number,
): ScheduleStep {
  const schedule = scheduleOf(service);
  if (schedule === undefined || service.pendingDelete || service.hold)
    return { kind: "wait", untilMs: undefined };
  const dueMs = nextRunMs(schedule, scheduledUntilMs(service));
  if (dueMs === undefined) return { kind: "wait", untilMs: undefined };
  if (dueMs > nowMs) return { kind: "wait", untilMs: dueMs };
  if (service.stopped) return { kind: "skip" };
  const stoppedMs = stoppingUntilMs(service, tasks);
  if (stoppedMs > nowMs) return { kind: "wait", untilMs: stoppedMs };
  const isRunInProgress = runningSinceMs(service, tasks) !== undefined;
  if (!isRunInProgress || schedule.overlap === "replace") return { kind: "run" };
  // If overlapping runs are queued, no timer is needed: the end of the previous tasks triggers a reconcile.
  return schedule.overlap === "skip" ? { kind: "skip" } : { kind: "wait", untilMs: undefined };
}

/** Starts the runs of scheduled jobs. Each run is a new iteration of the job. Keys are service ids. */
export const jobScheduleReconciler: Reconciler = {
  name: "job-schedules",
  *keysOf(event, view) {
    if (event.table === "service" && event.kind !== "remove") {
      if (scheduleOf(event.object) !== undefined) yield event.object.id;
    } else if (event.table === "task") {
      const service = view.get("service", event.object.serviceId);
      if (service !== undefined && scheduleOf(service) !== undefined) yield service.id;
    }
  },
  *allKeys(view) {
    for (const service of view.all("service")) {
      if (scheduleOf(service) !== undefined) yield service.id;
    }
  },
  reconcile(view, key, { nowMs }) {
    const service = view.get("service", key);
    if (service === undefined) return { changes: [] };
    const step = nextScheduleStep(service, view.tasksOfService(key), nowMs);
    if (step.kind === "wait") {
      return { changes: [], ...defined({ wakeAtMs: step.untilMs }) };
    }
    const next =
      step.kind === "run" ? withScheduledRun(view, service, nowMs) : withSkippedRun(service, nowMs);
    return { changes: [(tx) => tx.update("service", next)] };
  },
};

function withScheduledRun(view: StoreView, job: Service, nowMs: number): Service {
  const write = { nowMs, cause: "request", isScheduled: true } as const;
  const effect = decideRun(view, job, must(job.spec, "the job's spec"), write);
  const next = withRunEffect(job, job, effect, write);
  const failure = defined({ failedRun: failedRunOf(job, view) });
  return { ...next, jobStatus: next.jobStatus && { ...next.jobStatus, ...failure } };
}

function withSkippedRun(job: Service, nowMs: number): Service {
  const emptyStatus = { jobIteration: null, lastExecution: null, startedAs: null };
  return {
    ...job,
    jobStatus: { ...emptyStatus, ...job.jobStatus, lastScheduled: toTimestamp(nowMs) },
  };
}

/**
 * The latest time at which timed-out or cancelled tasks may still be running. A bound is needed, since a dead node never reports.
 */
function stoppingUntilMs(service: Service, tasks: readonly Task[]): number {
  if (!service.jobStatus?.exceededLimitMs && !service.lastRun?.cancellation) return 0;
  return tasks.filter(mayStillRun).reduce((ms, task) => {
    const graceMs = durationMs(task.spec?.container?.stopGracePeriod, 0);
    const stoppedAtMs = Math.max(observedAtMs(task), timestampMs(task.meta?.updatedAt));
    return Math.max(ms, stoppedAtMs + graceMs + stopMs);
  }, 0);
}
