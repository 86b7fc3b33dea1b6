import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { createDirtyCheck } from "../../../../manager/orchestrator/dirty.ts";
import {
  keepGettingRejected,
  lastNodeFaults,
} from "../../../../manager/orchestrator/node-faults.ts";
import { nodesOf } from "../../../../manager/orchestrator/node-list.ts";
import type { Slot } from "../../../../manager/orchestrator/slots.ts";
import {
  createdAtMs,
  endedByItself,
  hasEnded,
  isOnDownNode,
  isStopped,
  isUnassigned,
  observedAtMs,
  observedState,
  shouldRun,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import {
  isPaused,
  isRollback,
  isUpdating,
} from "../../../../manager/orchestrator/update-status.ts";
import {
  clusterSettingsOf,
  restartPolicyOf,
  stopGracePeriodMs,
  updateConfigOf,
  updateValues,
} from "../../../../model/defaults.ts";
import { healthTimeMs } from "../../../../model/health-time.ts";
import { beforeStopSignalMs } from "../../../../model/networks/balancer-labels.ts";
import { reasonOf, updateReasonOf, waitReasonOf } from "../../../../model/reasons.ts";
import { rollbackSettings } from "../../../../model/rollback-settings.ts";
import { durationMs, timestampMs } from "../../../../model/time.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { handoverWaitOf } from "../../../../scheduler/handover-wait.ts";
import { anchorOf, stoppingWriters } from "../../../../scheduler/volumes/anchor.ts";
import { fencedAnchorOf } from "../../../../scheduler/volumes/database-fence.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { attemptsMax, failuresOf, latestTimeOf } from "./rollout.ts";

/** With this, a wrong routed port is still reported before the node gives up on the task, after five minutes. */
const portAllowanceMaxMs = 200_000;

// These functions return the time from which inactivity counts as lack of progress: the last change, plus any delay
// that the user's settings allow. They return `never` during work that will finish or fail on its own.

const never = Number.POSITIVE_INFINITY;
/** How long the dispatcher may delay a stop while the task is removed from the load balancers. */
const stopHoldMs = 10_000;
/** Nodes report stalled pulls themselves. This limit only covers a node that hangs. */
const silentPullMs = 3_600_000;
/** A volume move is retried forever, but only this many attempts count as progress. */
const transfersMax = 3;
/** Only this many restarts count as progress, whatever the restart policy allows. */
const restartsMax = 10;

export function serviceStalledSinceMs(
  view: StoreView,
  service: Service,
  slots: readonly Slot[],
  upAtMs: number,
): number {
  const progressing = slots.filter((slot) => !keepsFailing(view, service, slot));
  // The orchestrator is about to replace a lost task.
  if (progressing.some(({ lost, finished }) => lost.length > 0 && !finished)) return never;
  const lastMs = latestTimeOf(progressing, (slot) => slotStalledSinceMs(view, service, slot));
  const { updateStatus, previousSpec, spec } = service;
  const reason = updateReasonOf(service);
  if (isPaused(service) && reason?.kind === "on-request") return never;
  // A write to the service, such as scaling, counts as progress. This does not apply while a slot keeps failing,
  // because recording each failure also writes to the service.
  const changedMs = progressing.length < slots.length ? 0 : timestampMs(service.meta?.updatedAt);
  if (!isUpdating(service)) return Math.max(lastMs, changedMs);
  // The updater is evaluating a task's HTTP responses.
  if (updateStatus?.traffic?.watchedTaskId) return never;
  const { delayMs, monitorMs } = isRollback(service)
    ? updateValues(updateStatus?.rollback ?? rollbackSettings(previousSpec, spec))
    : updateConfigOf(service);
  const isStarting = slots.some(({ clean: upToDateTasks }) =>
    upToDateTasks.some((task) => observedState(task) !== "RUNNING"),
  );
  const lastChangeMs = Math.max(lastMs, changedMs);
  // After a batch, the update may idle for its monitor period, or for its delay plus a second of slack.
  const idleMs = Math.max(monitorMs, delayMs + 1_000);
  if (!isStarting) return lastChangeMs + idleMs;
  const lastProgressMs = newVersionStalledSinceMs(view, service, progressing) ?? lastChangeMs;
  return Math.max(lastProgressMs, upAtMs + idleMs);
}

/**
 * The stall time of an update during which the old version keeps crashing; undefined if no old task has crashed.
 * Restarts of old tasks are not progress. They also update the service and its pending tasks, so the modification times
 * of those are ignored too.
 */
function newVersionStalledSinceMs(
  view: StoreView,
  service: Service,
  slots: readonly Slot[],
): number | undefined {
  const isOutdated = createDirtyCheck(service, nodesOf(view));
  const startedMs = timestampMs(service.updateStatus?.startedAt);
  const hasCrashed = (task: Task) =>
    endedByItself(task) && observedAtMs(task) > startedMs && isOutdated(task);
  if (!slots.some(({ tasks }) => tasks.some(hasCrashed))) return undefined;
  const wasAskedToStop = (task: Task) => !shouldRun(task) && !endedByItself(task);
  const isRelevant = (task: Task) => !isOutdated(task) || wasAskedToStop(task);
  const changeOf = (task: Task) => (isUnassigned(task) ? createdAtMs(task) : changedAtMs(task));
  return latestTimeOf(slots, (slot) =>
    slotStalledSinceMs(view, service, { ...slot, tasks: slot.tasks.filter(isRelevant) }, changeOf),
  );
}

export function slotStalledSinceMs(
  view: StoreView,
  service: Service,
  { tasks, clean: upToDateTasks }: Slot,
  changeOf = changedAtMs,
): number {
  return latestTimeOf(tasks, (task) => {
    const changedMs = changeOf(task);
    if (hasEnded(task)) {
      const isRestarted = endedByItself(task) && specVersionOf(task) === specVersionOf(service);
      const awaitsRestartDelay =
        isRestarted && upToDateTasks.every(({ desiredState }) => desiredState === "READY");
      return changedMs + (awaitsRestartDelay ? restartPolicyOf(task.spec).delayMs : 0);
    }
    if (!shouldRun(task)) return stoppedByMs(task);
    if (isOnDownNode(task, nodesOf(view))) return changedMs;
    const deadlineMs = changedMs + allowedMs(task);
    return isUnassigned(task) ? Math.max(deadlineMs, dataReadyMs(view, service, task)) : deadlineMs;
  });
}

export function changedAtMs(task: Task): number {
  return Math.max(observedAtMs(task), timestampMs(task.meta?.updatedAt));
}

/** How long the task may stay in its current state. A job's task may run for any length of time. */
function allowedMs(task: Task): number {
  const state = observedState(task);
  if (state === "RUNNING") return task.jobIteration === null ? 0 : never;
  const wait = waitReasonOf(task);
  if (wait === "pulling") return silentPullMs;
  if (state !== "STARTING" || wait === "node-wait") return 0;
  // A program may pass its health check on one port before it opens the routed one.
  if (wait === "closed-port" || wait === "wrong-port")
    return Math.min(
      durationMs(task.spec?.container?.healthcheck?.startPeriod ?? null, 0),
      portAllowanceMaxMs,
    );
  return reasonOf(task)?.allowedMs || healthTimeMs(task.spec);
}

// When a stopping task should be gone. The grace period counts twice, because a pre_stop hook gets its own.
function stoppedByMs(task: Task): number {
  if (isStopped(task) || shouldRun(task)) return changedAtMs(task);
  const graceMs = stopGracePeriodMs(task.spec);
  return (
    changedAtMs(task) +
    stopHoldMs +
    beforeStopSignalMs(task.serviceAnnotations?.labels) +
    2 * graceMs
  );
}

/** When a pending task's data should be available, after a volume move or a handover from another service. */
function dataReadyMs(view: StoreView, service: Service, task: Task): number {
  const reason = reasonOf(task)?.kind;
  if (reason === "handover") {
    // The scheduler has yet to see that the wait is over.
    if (handoverWaitOf(view, task) === undefined) return never;
    const sourceTasks = service.handover?.awaitedServiceIds.flatMap((id) =>
      view.tasksOfService(id),
    );
    return latestTimeOf(sourceTasks ?? [], stoppedByMs);
  }
  // The last task that wrote to the volume has ended, but the scheduler has not noticed yet.
  if (
    reason === undefined &&
    observedState(task) === "PENDING" &&
    anchorOf(view, task).kind === "home" &&
    fencedAnchorOf(view, task).kind !== "wait"
  )
    return never;
  return latestTimeOf(volumesOfTask(view, task), ({ transfer, failure, home, replaced, meta }) => {
    const hasTooManyFailures = (failure?.count ?? 0) >= transfersMax;
    // A transfer that a user has requested always counts as progress.
    if (hasTooManyFailures && !transfer?.isRequested) return 0;
    if (transfer !== null) return never;
    // The task only waits for earlier writers to stop on the node with the home copy (the volume's one valid copy).
    if (home?.isNew || reason === undefined) {
      const writers = home === null ? [] : stoppingWriters(view, home.nodeId, task);
      return Math.max(timestampMs(meta?.updatedAt), latestTimeOf(writers, stoppedByMs));
    }
    // The last progress was the end of a transfer, which either failed or replaced a copy.
    return Math.max(timestampMs(failure?.at), timestampMs(replaced.at(-1)?.at));
  });
}

/** Whether the slot has failed so often that further restarts no longer count as progress. */
function keepsFailing(view: StoreView, service: Service, slot: Slot): boolean {
  if (slot.finished || slot.clean.some((task) => observedState(task) === "RUNNING")) return false;
  if (keepGettingRejected(lastNodeFaults(slot.tasks, specVersionOf(service)))) return true;
  const { length: failureCount } = failuresOf(service, slot);
  if (failureCount === 0) return false;
  const { maxAttempts, windowMs } = restartPolicyOf(service.spec?.task ?? null);
  const willGiveUp = maxAttempts > 0 && windowMs === 0;
  if (willGiveUp) return failureCount >= restartsMax;
  // With a very short task history the failures cannot be counted, so assume the worst.
  const { taskHistoryLimit } = clusterSettingsOf(view.cluster());
  return failureCount >= attemptsMax || (taskHistoryLimit >= 0 && taskHistoryLimit <= attemptsMax);
}
