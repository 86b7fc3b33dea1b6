import type { Service } from "../../../gen/skep/Service.ts";
import type { SpecOutcome } from "../../../gen/skep/SpecOutcome.ts";
import { isJob } from "../../../model/service-mode.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { nodesOf } from "../node-list.ts";
import type { Slot } from "../slots.ts";
import { slotKeysOf, slotsOf } from "../slots.ts";
import { configOf } from "../update-settings.ts";
import { isPaused, isPausedByFailure, isRollback, isUpdating } from "../update-status.ts";
import type { SlotHealth } from "./slot-health.ts";
import { slotHealthOf } from "./slot-health.ts";

/** Earlier failures of a spec no longer count once a task has run this long. */
const recoveredMs = 300_000;
/** A later crash loop is not blamed on the spec, because a dependency is the likelier cause. */
const probationMs = 3_600_000;

export interface SpecAssessment {
  readonly outcome: Exclude<SpecOutcome, "SPEC_UNKNOWN">;
  /** Whether it has ever worked, if only for the monitor period. */
  readonly hasWorked: boolean;
  /** Whether a proven task runs, even if others have failed. */
  readonly isServing: boolean;
  /** Whether it has failed recently, even if that does not make the outcome a failure. */
  readonly isSuspect: boolean;
  /** Whether an update or rollback is under way or paused, with work left to do. */
  readonly isRollingOut: boolean;
}

export function assessSpec(view: StoreView, service: Service, nowMs: number): SpecAssessment {
  const tasks = isJob(service) ? [] : view.tasksOfService(service.id);
  return assessSlots(service, slotsOf(service, tasks, nodesOf(view), slotKeysOf(service)), nowMs);
}

/** Pure: how the service's current spec has fared so far. */
export function assessSlots(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): SpecAssessment {
  const health = slots.map(slotHealthOf(service, nowMs));
  const isReplaced = !slots.some(({ outdated }) => outdated);
  const isSettled = isReplaced && has(health, "proven") && !has(health, "failing", "starting");
  const { isFailed, isSuspect } = assessFailures(service, slots, health, isSettled, nowMs);
  const outcome = isFailed
    ? "SPEC_FAILED"
    : isFinished(service, health, isSettled, nowMs)
      ? "SPEC_STABLE"
      : "SPEC_UNFINISHED";
  return {
    outcome,
    hasWorked:
      specHistoryOf(service).outcome === "SPEC_STABLE" || hasOutlivedMonitor(service, health),
    isServing: has(health, "proven"),
    isSuspect,
    isRollingOut:
      (isUpdating(service) || isPaused(service)) &&
      (outcome !== "SPEC_STABLE" || !isSettled || isSuspect),
  };
}

/** Pure: what to record when an update completes. It may have tolerated failures, or have been scaled to 0. */
export function outcomeAtCompletion(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): SpecOutcome {
  const health = slots.map(slotHealthOf(service, nowMs));
  if (has(health, "proven")) return "SPEC_STABLE";
  if (has(health, "failing")) return "SPEC_FAILED";
  return isRollback(service) || hasOutlivedMonitor(service, health)
    ? "SPEC_STABLE"
    : "SPEC_UNFINISHED";
}

function assessFailures(
  service: Service,
  slots: readonly Slot[],
  health: readonly SlotHealth[],
  isSettled: boolean,
  nowMs: number,
): { readonly isFailed: boolean; readonly isSuspect: boolean } {
  const { outcome, since } = specHistoryOf(service);
  const hasRecovered = health.some(({ longestRunMs }) => longestRunMs >= recoveredMs);
  if (outcome === "SPEC_FAILED" || isPausedByFailure(service)) {
    const isLeftBroken = slots.some(
      ({ outdated, clean }) => outdated || clean.some(({ trafficFailure }) => trafficFailure),
    );
    return { isFailed: isLeftBroken || !(isSettled || hasRecovered), isSuspect: !hasRecovered };
  }
  const isSuspect =
    has(health, "failing") && !hasRecovered && nowMs - timestampMs(since) < probationMs;
  const isCrashLoop =
    health.some(({ failures }) => failures >= 2) && !has(health, "proven", "starting");
  return { isFailed: isSuspect && isCrashLoop, isSuspect };
}

function isFinished(
  service: Service,
  health: readonly SlotHealth[],
  isSettled: boolean,
  nowMs: number,
): boolean {
  const { updateStatus } = service;
  if (isRollback(service) || isPausedByFailure(service)) return true;
  // Docker's client returns after the monitor period, although a delay keeps the update open for longer.
  if (isUpdating(service) || isPaused(service))
    return isSettled && !updateStatus?.traffic?.watchedTaskId;
  // The orchestrator is about to start the update.
  if (updateStatus === null && has(health, "outdated") && !has(health, "proven")) return false;
  const { outcome, since } = specHistoryOf(service);
  if (outcome === "SPEC_STABLE" || hasOutlivedMonitor(service, health)) return true;
  // Its good runs may have left the task history.
  if (outcome === "SPEC_UNKNOWN" && nowMs - timestampMs(since) >= probationMs) return true;
  if (has(health, "starting", "failing", "unschedulable")) return false;
  return outcome !== "SPEC_UNFINISHED";
}

function hasOutlivedMonitor(service: Service, health: readonly SlotHealth[]): boolean {
  const { monitorMs } = configOf(service);
  return health.some(({ state, longestRunMs }) => state === "proven" || longestRunMs > monitorMs);
}

function has(health: readonly SlotHealth[], ...states: SlotHealth["state"][]): boolean {
  return health.some(({ state }) => states.includes(state));
}
