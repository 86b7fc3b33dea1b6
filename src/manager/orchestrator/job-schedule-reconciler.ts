import { defined } from "../../base/defined.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { nextRunMs, scheduledUntilMs, scheduleOf } from "../../model/job-schedule.ts";
import { mayStillRun } from "../../model/may-still-run.ts";
import { durationMs, toTimestamp } from "../../model/time.ts";
import type { Reconciler } from "../../store/reconcile-loop.ts";
import { failedRunOf } from "./modes/job-failure.ts";
import { runningSinceMs } from "./modes/job-runs.ts";
import { jobIterationOf } from "./new-task.ts";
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
  if (schedule === undefined || service.pendingDelete) return { kind: "wait", untilMs: undefined };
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
    const now = toTimestamp(nowMs);
    const statusOfNewRun = () => ({
      jobIteration: { index: jobIterationOf(service) + 1 },
      lastExecution: now,
      lastScheduled: now,
      startedAs: null,
      ...defined({ failedRun: failedRunOf(service, view) }),
    });
    const emptyStatus = { jobIteration: null, lastExecution: null, startedAs: null };
    const statusAfterSkip = { ...emptyStatus, ...service.jobStatus, lastScheduled: now };
    const jobStatus = step.kind === "run" ? statusOfNewRun() : statusAfterSkip;
    return { changes: [(tx) => tx.update("service", { ...service, jobStatus })] };
  },
};

/**
 * The latest time at which timed-out tasks may still be running. A bound is needed, since a dead node never reports.
 */
function stoppingUntilMs(service: Service, tasks: readonly Task[]): number {
  if (!service.jobStatus?.exceededLimitMs) return 0;
  return tasks.filter(mayStillRun).reduce((ms, task) => {
    const graceMs = durationMs(task.spec?.container?.stopGracePeriod, 0);
    return Math.max(ms, observedAtMs(task) + graceMs + stopMs);
  }, 0);
}
