import { byText } from "../../base/lists.ts";
import type { Held } from "../../gen/skep/Held.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { nameOf } from "../../model/object-name.ts";
import { isJobHeld } from "../../model/restore-hold.ts";
import { isGlobalJob } from "../../model/service-mode.ts";
import { atLeast } from "../../model/task-state.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { runningSinceMs } from "../orchestrator/modes/job-runs.ts";
import { isLive } from "../orchestrator/task-queries.ts";

/** Holds the webhook, and each job that would start by itself: on a schedule, on a new node, or to finish its run. */
export function holdJobsAndAlerts(tx: Transaction): void {
  for (const job of [...tx.all("service")]) {
    const tasks = tx.tasksOfService(job.id);
    const isRunning = job.jobStatus !== null && runningSinceMs(job, tasks) !== undefined;
    if (!isRunning && !scheduleOf(job) && !isGlobalJob(job)) continue;
    const iteration = job.jobStatus?.jobIteration?.index ?? 0;
    tx.update("service", { ...job, hold: { iteration } });
    // The scheduler would place these. They are created again once the job is released.
    for (const task of tasks.filter(isLive)) {
      if (!atLeast(task.status?.state ?? "NEW", "ASSIGNED")) tx.remove("task", task.id);
    }
  }
  const cluster = tx.cluster();
  if (!cluster?.webhook) return;
  // The original's errors could not end while the URLs are held.
  const { heartbeatError: _heartbeatError, ...webhook } = cluster.webhook;
  const { url, heartbeatUrl } = webhook;
  const held = { ...(url && { isUrlHeld: true }), ...(heartbeatUrl && { isHeartbeatHeld: true }) };
  tx.update("cluster", { ...cluster, webhook: { ...webhook, ...held, error: "" } });
}

/** Ends all holds. */
export function releaseJobsAndAlerts(tx: Transaction): void {
  for (const { hold, ...job } of [...tx.all("service")]) if (hold) tx.update("service", job);
  const cluster = tx.cluster();
  if (!cluster?.webhook) return;
  const { isUrlHeld, isHeartbeatHeld, ...webhook } = cluster.webhook;
  if (isUrlHeld || isHeartbeatHeld) tx.update("cluster", { ...cluster, webhook });
}

/** What is held; undefined if nothing is. */
export function heldIn(view: StoreView): Held | undefined {
  const jobs = [...view.all("service")].filter(isJobHeld).map(nameOf).sort(byText);
  const { isUrlHeld: alerts = false, isHeartbeatHeld: heartbeat = false } =
    view.cluster()?.webhook ?? {};
  return jobs.length > 0 || alerts || heartbeat ? { jobs, alerts, heartbeat } : undefined;
}
