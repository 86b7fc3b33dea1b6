import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";
import { currentRevisionOf } from "../../../model/specs/revisions.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../model/time.ts";
import { createContainerMatcher, haveSameSpec } from "../dirty.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { isAttempt } from "../restart-policy.ts";
import type { Slot } from "../slots.ts";
import { isOccupied } from "../slots.ts";
import {
  endedByItself,
  hasEnded,
  observedAtMs,
  observedState,
  runningAtMs,
  shouldRun,
} from "../task-queries.ts";
import { activeUpdateConfigOf } from "../update-settings.ts";
import { isPaused, isUpdating } from "../update-status.ts";

/** Cap on how long a task must run to be proven after earlier crashes. */
export const provingMaxMs = 60_000;

/** The health of the service's current spec in one slot. "proven" means that a task has run long enough to trust it. */
export interface SlotHealth {
  readonly state: "proven" | "failing" | "outdated" | "starting" | "unschedulable" | "empty";
  readonly failures: number;
  /** The longest that a task of the spec has run. */
  readonly longestRunMs: number;
  /** Whether the last task that ended did so by design, with exit code 0. */
  readonly hasCleanExit: boolean;
  /** When the running task counts as proven; infinite without one. */
  readonly provenAtMs: number;
}

/**
 * Returns a function that assesses a slot. A task is proven once it has completed successfully, or has run for the
 * monitor period and 1.5 times as long as any earlier task that crashed in its slot.
 */
export function slotHealthOf(service: Service, nowMs: number): (slot: Slot) => SlotHealth {
  const sinceMs = timestampMs(specHistoryOf(service).since);
  const { monitorMs } = activeUpdateConfigOf(service);
  const hasCurrentContainer = createContainerMatcher(service.spec);
  // Ignore tasks that ended before the current spec took effect.
  const isCurrent = (task: Task) =>
    hasCurrentContainer(task) && !(hasEnded(task) && observedAtMs(task) < sinceMs);
  const isCrash = (task: Task) => hasCrashed(service, task, monitorMs);
  return (slot) => {
    const tasks = slot.tasks.filter(isCurrent);
    const failed = tasks.filter((task) => isAttempt(task) && isCrash(task));
    const neededMs = provingMs(monitorMs, failed, nowMs);
    // `clean` tasks have the current spec. So do `dirty` ones if they are only being moved, and not outdated.
    const liveOfSpec = slot.outdated ? slot.clean : [...slot.clean, ...slot.dirty];
    const startTimesMs = liveOfSpec.flatMap((task) => runningAtMs(task) ?? []);
    const last = tasks.findLast(endedByItself);
    const hasCompleted = last !== undefined && !isCrash(last) && !slot.outdated;
    const provenAtMs = hasCompleted ? 0 : Math.min(...startTimesMs) + neededMs;
    let state: SlotHealth["state"];
    if (provenAtMs <= nowMs) state = "proven";
    else if (failed.length > 0) state = "failing";
    else state = pendingStateOf(slot);
    return {
      state,
      failures: failed.length,
      longestRunMs: longestRunMs(tasks, nowMs),
      hasCleanExit: hasCompleted,
      provenAtMs,
    };
  };
}

/** When the first task of the current spec counts as proven; infinite while none runs. */
export function earliestProofMs(service: Service, slots: readonly Slot[], nowMs: number): number {
  const healthOf = slotHealthOf(service, nowMs);
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const slot of slots) {
    earliestMs = Math.min(earliestMs, healthOf(slot).provenAtMs);
    if (earliestMs <= nowMs) break;
  }
  return earliestMs;
}

/** Like `earliestProofMs`, for the running tasks of earlier specs. */
export function earliestOldProofMs(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): number {
  const { monitorMs } = activeUpdateConfigOf(service);
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const { dirty, tasks } of slots.filter(({ outdated }) => outdated)) {
    for (const task of dirty) {
      const failed = tasks.filter(
        (other) => haveSameSpec(other, task) && hasCrashed(service, other, monitorMs),
      );
      const startMs = runningAtMs(task) ?? Number.POSITIVE_INFINITY;
      earliestMs = Math.min(earliestMs, startMs + provingMs(monitorMs, failed, nowMs));
    }
  }
  return earliestMs;
}

/**
 * Whether the task has ended in a way that counts against its spec. Exit code 0 does so only within the monitor period,
 * and only if the task should keep running: it has a route, or replaces a task that did keep running.
 */
export function hasCrashed(service: Service, task: Task, monitorMs: number): boolean {
  if (observedState(task) !== "COMPLETE") return endedByItself(task);
  if (runTimeMs(task, 0) > monitorMs) return false;
  if (routesOf(task.serviceAnnotations?.labels).length > 0) return true;
  return (
    restartPolicyOf(task.spec).condition !== "RESTART_NONE" &&
    (isUpdating(service) || isPaused(service)) &&
    !currentRevisionOf(service).expectsExit
  );
}

function provingMs(monitorMs: number, crashed: readonly Task[], nowMs: number): number {
  return Math.max(monitorMs, Math.min(1.5 * longestRunMs(crashed, nowMs), provingMaxMs));
}

function longestRunMs(tasks: readonly Task[], nowMs: number): number {
  return tasks.reduce((longest, task) => Math.max(longest, runTimeMs(task, nowMs)), 0);
}

function pendingStateOf(slot: Slot): SlotHealth["state"] {
  if (slot.outdated) return "outdated";
  if (slot.clean.some(fitsNowhere)) return "unschedulable";
  return isOccupied(slot) ? "starting" : "empty";
}

/** How long the task has run. One on a lost node never reports its end, so its run ends with its last change. */
export function runTimeMs(task: Task, nowMs: number): number {
  const liveUntilMs = shouldRun(task) ? nowMs : timestampMs(task.meta?.updatedAt);
  const endMs = hasEnded(task) ? observedAtMs(task) : liveUntilMs;
  return endMs - (runningAtMs(task) ?? endMs);
}
