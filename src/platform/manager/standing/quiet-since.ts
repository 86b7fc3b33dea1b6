import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { dirtyTest } from "../../../manager/orchestrator/dirty.ts";
import { keepGettingRejected, lastNodeFaults } from "../../../manager/orchestrator/node-faults.ts";
import { nodesOf } from "../../../manager/orchestrator/node-list.ts";
import type { Slot } from "../../../manager/orchestrator/slots.ts";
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
} from "../../../manager/orchestrator/task-facts.ts";
import { isPaused, isRollback, isUpdating } from "../../../manager/orchestrator/update-status.ts";
import {
  clusterSettingsOf,
  restartPolicyOf,
  stopGracePeriodMs,
  updateConfigOf,
  updateValues,
} from "../../../model/defaults.ts";
import { healthTimeMs } from "../../../model/health-time.ts";
import { beforeStopSignalMs } from "../../../model/networks/balancer-labels.ts";
import { reasonOf, updateReasonOf, waitOf } from "../../../model/reasons.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { timestampMs } from "../../../model/time.ts";
import { volumesOfTask } from "../../../model/volumes/tracking.ts";
import { handoverWaitOf } from "../../../scheduler/handover-wait.ts";
import { anchorOf, stoppingWriters } from "../../../scheduler/volumes/anchor.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { attemptsMax, failuresOf, latest } from "./rollout.ts";

// Each function returns the time from which nothing happening means "no progress". That is the last change, or the end of
// the time that the user's settings allow. It is `never` while work goes on that ends or fails by itself.

const never = Number.POSITIVE_INFINITY;
/** The dispatcher holds a stop back for so long while the task leaves the balancers. */
const stopHoldMs = 10_000;
/** A node reports when its pull stalls. This limit is for one that hangs. */
const silentPullMs = 3_600_000;
/** A volume's move is tried again without end, but only so many attempts are progress. */
const transfersMax = 3;
/** Tasks that keep failing are progress for at most so many attempts, whatever their restart policy allows. */
const restartsMax = 10;

/** Pure: for a whole service. */
export function quietSinceMs(
  view: StoreView,
  service: Service,
  slots: readonly Slot[],
  upAtMs: number,
): number {
  const trying = slots.filter((slot) => !goesInCircles(view, service, slot));
  // The orchestrator is about to replace a lost task.
  if (trying.some(({ lost, finished }) => lost.length > 0 && !finished)) return never;
  const lastMs = latest(trying, (slot) => slotQuietSinceMs(view, service, slot));
  const { updateStatus, previousSpec, spec } = service;
  const reason = updateReasonOf(service);
  if (isPaused(service) && reason?.kind === "on-request") return never;
  // The service may just have been scaled or resumed. But the record of each failure changes it too.
  const changedMs = trying.length < slots.length ? 0 : timestampMs(service.meta?.updatedAt);
  if (!isUpdating(service)) return Math.max(lastMs, changedMs);
  if (updateStatus?.traffic?.watchedTaskId) return never;
  const { delayMs, monitorMs } = isRollback(service)
    ? updateValues(updateStatus?.rollback ?? rollbackSettings(previousSpec, spec))
    : updateConfigOf(service);
  const isStarting = slots.some(({ clean }) =>
    clean.some((task) => observedState(task) !== "RUNNING"),
  );
  const restsFromMs = isStarting ? upAtMs : Math.max(lastMs, changedMs);
  const newVersionMs = isStarting ? newVersionQuietSinceMs(view, service, trying) : undefined;
  return Math.max(
    newVersionMs ?? Math.max(lastMs, changedMs),
    restsFromMs + Math.max(monitorMs, delayMs + 1_000),
  );
}

/**
 * For an update during which the former version crashes; undefined for others. Its restarts are no progress, and neither
 * is what they change: the service's failures, and the scheduler's explanation of why a new task waits.
 */
function newVersionQuietSinceMs(
  view: StoreView,
  service: Service,
  slots: readonly Slot[],
): number | undefined {
  const isDirty = dirtyTest(service, nodesOf(view));
  const startedMs = timestampMs(service.updateStatus?.startedAt);
  const hasCrashed = (task: Task) =>
    endedByItself(task) && observedAtMs(task) > startedMs && isDirty(task);
  if (!slots.some(({ tasks }) => tasks.some(hasCrashed))) return undefined;
  const counts = (task: Task) => !isDirty(task) || !(shouldRun(task) || endedByItself(task));
  const changeOf = (task: Task) => (isUnassigned(task) ? createdAtMs(task) : changedAtMs(task));
  return latest(slots, (slot) =>
    slotQuietSinceMs(view, service, { ...slot, tasks: slot.tasks.filter(counts) }, changeOf),
  );
}

/** Pure: for one slot. */
export function slotQuietSinceMs(
  view: StoreView,
  service: Service,
  { tasks, clean }: Slot,
  changeOf = changedAtMs,
): number {
  return latest(tasks, (task) => {
    const changedMs = changeOf(task);
    if (hasEnded(task)) {
      const isRestarted = endedByItself(task) && specVersionOf(task) === specVersionOf(service);
      const waits = isRestarted && clean.every(({ desiredState }) => desiredState === "READY");
      return changedMs + (waits ? restartPolicyOf(task.spec).delayMs : 0);
    }
    if (!shouldRun(task)) return stoppedByMs(task);
    if (isOnDownNode(task, nodesOf(view))) return changedMs;
    const ownMs = changedMs + allowedMs(task);
    return isUnassigned(task) ? Math.max(ownMs, dataReadyMs(view, service, task)) : ownMs;
  });
}

export function changedAtMs(task: Task): number {
  return Math.max(observedAtMs(task), timestampMs(task.meta?.updatedAt));
}

function allowedMs(task: Task): number {
  const state = observedState(task);
  if (state === "RUNNING") return task.jobIteration === null ? 0 : never;
  const wait = waitOf(task);
  if (wait === "pulling") return silentPullMs;
  if (state !== "STARTING" || wait === "node-wait") return 0;
  return reasonOf(task)?.allowedMs || healthTimeMs(task.spec);
}

// A pre_stop hook has a grace period of its own.
function stoppedByMs(task: Task): number {
  if (isStopped(task) || shouldRun(task)) return changedAtMs(task);
  const graceMs = stopGracePeriodMs(task.spec?.container ?? null);
  return (
    changedAtMs(task) +
    stopHoldMs +
    beforeStopSignalMs(task.serviceAnnotations?.labels) +
    2 * graceMs
  );
}

function dataReadyMs(view: StoreView, service: Service, task: Task): number {
  const reason = reasonOf(task)?.kind;
  if (reason === "handover") {
    // The scheduler has yet to see that the wait is over.
    if (handoverWaitOf(view, task) === undefined) return never;
    const givers = service.handover?.awaitedServiceIds.flatMap((id) => view.tasksOfService(id));
    return latest(givers ?? [], stoppedByMs);
  }
  // The last writer has ended, which the scheduler has yet to see.
  if (
    reason === undefined &&
    observedState(task) === "PENDING" &&
    anchorOf(view, task).kind === "home"
  )
    return never;
  return latest(volumesOfTask(view, task), ({ transfer, failure, home, replaced, meta }) => {
    if (!transfer?.isRequested && (failure?.count ?? 0) >= transfersMax) return 0;
    if (transfer !== null) return never;
    if (home?.isNew || reason === undefined) {
      const writers = home === null ? [] : stoppingWriters(view, home.nodeId, task);
      return Math.max(timestampMs(meta?.updatedAt), latest(writers, stoppedByMs));
    }
    return Math.max(timestampMs(failure?.at), timestampMs(replaced.at(-1)?.at));
  });
}

function goesInCircles(view: StoreView, service: Service, slot: Slot): boolean {
  if (slot.finished || slot.clean.some((task) => observedState(task) === "RUNNING")) return false;
  if (keepGettingRejected(lastNodeFaults(slot.tasks, specVersionOf(service)))) return true;
  const { length } = failuresOf(service, slot);
  if (length === 0) return false;
  const { maxAttempts, windowMs } = restartPolicyOf(service.spec?.task ?? null);
  if (maxAttempts > 0 && windowMs === 0) return length >= restartsMax;
  // A short history cannot tell how often the slot has failed.
  const { taskHistoryLimit } = clusterSettingsOf(view.cluster());
  return length >= attemptsMax || (taskHistoryLimit >= 0 && taskHistoryLimit <= attemptsMax);
}
