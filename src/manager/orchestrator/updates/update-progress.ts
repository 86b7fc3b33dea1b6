import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isNodeFault } from "../../../model/pressure.ts";
import { reasonOf } from "../../../model/reasons.ts";
import { timestampMs } from "../../../model/time.ts";
import { isUnreachable } from "../../../model/unreachable.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { hasCrashed } from "../revisions/slot-health.ts";
import { isRunning, type Slot } from "../slots.ts";
import {
  endedByItself,
  hasEnded,
  observedAtMs,
  observedState,
  runningAtMs,
  shouldRun,
  specVersionOf,
} from "../task-queries.ts";
import { isRollback, startedAtMs, type UpdateFailure } from "../update-status.ts";

/** The progress of an update in one slot. */
export type SlotProgress = Stage & { readonly failure?: UpdateFailure };

type Stage =
  /** The slot has an outdated task, and there was no task of the current version yet. */
  | { readonly kind: "waiting" }
  /**
   * The successor does not run yet. It is inherited if it was made for an earlier version with the same task spec, as
   * when a service is scaled during an update.
   */
  | { readonly kind: "busy"; readonly isInherited?: true }
  /** The first task of the current version has started, or failed before. */
  | { readonly kind: "tried"; readonly atMs: number }
  /**
   * The update has nothing to do here, because the slot has no task or only current ones. One of those may be about to
   * move.
   */
  | { readonly kind: "untouched" };

/** Determines the progress from the slot's tasks alone, so that every leader gets the same result. */
export function progressOf(service: Service, slot: Slot, monitorMs: number): SlotProgress {
  const version = specVersionOf(service);
  const isAttempt = (task: Task) => specVersionOf(task) === version && !wasStoppedEarly(task);
  const first = slot.tasks.find(isAttempt);
  if (first === undefined) {
    if (!slot.outdated) return { kind: "untouched" };
    const hasSuccessor = slot.clean.length > 0; // `clean` tasks are live and match the current spec.
    return hasSuccessor ? { kind: "busy", isInherited: true } : { kind: "waiting" };
  }
  const progress = progressOfTask(service, first, monitorMs);
  if (progress.kind === "busy" || runningAtMs(first) !== undefined) return progress;
  // The first attempt failed before it ran, so the old task may still be running. Each further attempt therefore counts
  // as updating the slot again.
  let latest: SlotProgress = progress;
  let before = first;
  for (const task of slot.tasks.filter(isAttempt).slice(1)) {
    if (runningAtMs(before) !== undefined) break;
    // Once the old task is gone, a task that follows a crash is an ordinary restart.
    const isOrdinaryRestart = observedState(before) !== "REJECTED" && !slot.outdated;
    if (isOrdinaryRestart) break;
    const attempt = progressOfTask(service, task, monitorMs);
    // A failed attempt leaves the slot at the first attempt's stage. The newest failure is always carried along.
    const stage = attempt.failure ? progress : attempt;
    const failure: UpdateFailure | undefined = attempt.failure ?? latest.failure;
    latest = { ...stage, ...(failure && { failure }) };
    before = task;
  }
  return latest;
}

function progressOfTask(service: Service, task: Task, monitorMs: number): SlotProgress {
  const upAtMs = runningAtMs(task);
  if (endedByItself(task)) {
    const endMs = observedAtMs(task);
    return {
      kind: "tried",
      atMs: Math.min(endMs, upAtMs ?? endMs),
      ...(hasCrashed(service, task, monitorMs)
        ? { failure: { taskId: task.id, atMs: endMs } }
        : {}),
    };
  }
  return upAtMs === undefined ? { kind: "busy" } : { kind: "tried", atMs: upAtMs };
}

/** The slot's tasks that failed because of their request error rate. */
function trafficFailuresOf(slot: Slot): UpdateFailure[] {
  return slot.tasks.flatMap(({ id, trafficFailure }) =>
    trafficFailure
      ? { taskId: id, atMs: timestampMs(trafficFailure.at), reason: trafficFailure.reason }
      : [],
  );
}

/** Whether the slot is outdated, and has no task of the current version. */
export function needsUpdate(progress: SlotProgress): boolean {
  return progress.kind === "waiting" || (progress.kind === "busy" && progress.isInherited === true);
}

/**
 * Whether the task was stopped, lost with its node, or rejected for a fault of its node, before it ran. Such a task
 * says nothing about the new version.
 */
function wasStoppedEarly(task: Task): boolean {
  if (isNodeFault(task)) return true;
  if (endedByItself(task) || runningAtMs(task) !== undefined) return false;
  return !shouldRun(task) || hasEnded(task);
}

export interface TrackedSlot {
  readonly slot: Slot;
  readonly progress: SlotProgress;
}

/** One failure for each slot that has any since the update began, oldest first. */
export function failuresOf(service: Service, tracked: readonly TrackedSlot[]): UpdateFailure[] {
  const sinceMs = startedAtMs(service);
  const failures = tracked.flatMap(({ slot, progress }) => {
    const all = [progress.failure, ...(isRollback(service) ? [] : trafficFailuresOf(slot))];
    return all.find((failure) => failure !== undefined && failure.atMs >= sinceMs) ?? [];
  });
  return failures.sort((a, b) => a.atMs - b.atMs);
}

/** Whether the slot has a running task, and no outdated task that failed because of its request error rate. */
export function isSlotWorking(slot: Slot): boolean {
  return isRunning(slot) && !slot.dirty.some((task) => task.trafficFailure);
}

/** Whether the slot's new task is unschedulable. Waiting for the replaced task to release its volume does not count. */
export function isUnschedulable(service: Service, { slot, progress }: TrackedSlot): boolean {
  const next = slot.clean.find(fitsNowhere);
  if (progress.kind !== "busy" || next === undefined) return false;
  if (reasonOf(next)?.kind === "no-node") return true;
  // Any other reason may resolve itself once the old task has stopped, so it counts only if there is no such task.
  return !isRunning(slot) && !slot.tasks.some((task) => wasReplaced(service, task));
}

/** Whether the task ran until the present update stopped it. */
export function wasReplaced(service: Service, task: Task): boolean {
  return (
    runningAtMs(task) !== undefined &&
    !shouldRun(task) &&
    !endedByItself(task) &&
    !isUnreachable(task) &&
    timestampMs(task.meta?.updatedAt) >= startedAtMs(service)
  );
}
