import { isDeepStrictEqual } from "node:util";
import { byText } from "../../base/lists.ts";
import type { Held } from "../../gen/skep/Held.ts";
import type { Webhook } from "../../gen/skep/Webhook.ts";
import { receiversOf, withReceivers } from "../../model/alert-receivers.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { nameOf } from "../../model/object-name.ts";
import { isJobHeld } from "../../model/restore-hold.ts";
import { isGlobalJob } from "../../model/service-mode.ts";
import { atLeast } from "../../model/task-state.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { runningSinceMs } from "../orchestrator/modes/job-runs.ts";
import { isLive } from "../orchestrator/task-queries.ts";

/** Holds the webhooks, and each job that would start by itself: on a schedule, on a new node, or to finish its run. */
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
  // The original's errors could not end while the URLs are held.
  changeReceivers(tx, ({ heartbeatError: _heartbeatError, ...webhook }) => ({
    ...webhook,
    ...(webhook.url && { isUrlHeld: true }),
    ...(webhook.heartbeatUrl && { isHeartbeatHeld: true }),
    error: "",
  }));
}

/** Ends all holds. */
export function releaseJobsAndAlerts(tx: Transaction): void {
  for (const { hold, ...job } of [...tx.all("service")]) if (hold) tx.update("service", job);
  changeReceivers(tx, ({ isUrlHeld: _url, isHeartbeatHeld: _heartbeat, ...webhook }) => webhook);
}

/** What is held; undefined if nothing is. */
export function heldIn(view: StoreView): Held | undefined {
  const jobs = [...view.all("service")].filter(isJobHeld).map(nameOf).sort(byText);
  const receivers = receiversOf(view.cluster());
  const alerts = receivers.some(({ isUrlHeld }) => isUrlHeld);
  const heartbeat = receivers.some(({ isHeartbeatHeld }) => isHeartbeatHeld);
  return jobs.length > 0 || alerts || heartbeat ? { jobs, alerts, heartbeat } : undefined;
}

function changeReceivers(tx: Transaction, change: (webhook: Webhook) => Webhook): void {
  const cluster = tx.cluster();
  const changed = receiversOf(cluster).map(change);
  if (cluster && !isDeepStrictEqual(changed, receiversOf(cluster)))
    tx.update("cluster", withReceivers(cluster, changed));
}
