import type { RevisionOutcome } from "../../../gen/skep/RevisionOutcome.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { desiredReplicas, isReplicated } from "../../../model/service-mode.ts";
import { currentRevisionOf, revisionHistoryOf } from "../../../model/specs/revisions.ts";
import type { Slot } from "../slots.ts";
import {
  awaitsPerson,
  hasFailedOnResponses,
  isPaused,
  isPausedByFailure,
  isUpdating,
} from "../update-status.ts";
import type { SlotHealth } from "./slot-health.ts";
import { slotHealthOf } from "./slot-health.ts";

/** What the tasks show about the rollout of a service's current revision. */
export interface RolloutState {
  /** The revision's recorded outcome, or the one that is due to be recorded. */
  readonly outcome: RevisionOutcome;
  /** Likewise for the last scaling of this revision; undefined without one. */
  readonly scalingOutcome: RevisionOutcome | undefined;
  /** Whether all tasks that have a node run the current spec, and have passed the monitor period. */
  readonly isSettled: boolean;
  /** Whether any task has passed the monitor period, and still runs. */
  readonly isServing: boolean;
  /** Whether the service is failing at this moment. This never changes a completed outcome. */
  readonly isFailing: boolean;
  /** Whether its update has failed because of its responses to requests. */
  readonly hasBadResponses: boolean;
  /** Whether an update or rollback is about to start, under way or paused, with work or a decision left. */
  readonly isRollingOut: boolean;
  /** Whether the tasks end with exit code 0 instead of running on; undefined while no task works. */
  readonly exitsCleanly: boolean | undefined;
  /** When the next task will have passed the monitor period; infinite if none is being monitored. */
  readonly nextProofMs: number;
}

/** Assesses the slots of a service that is no job. */
export function assessSlots(service: Service, slots: readonly Slot[], nowMs: number): RolloutState {
  const health = slots.map(slotHealthOf(service, nowMs));
  const isUnfinished = isUpdating(service) || isPaused(service);
  const hasOldTasks = slots.some(({ outdated }) => outdated);
  const hasBadResponses =
    hasFailedOnResponses(service) ||
    slots.some(({ clean }) => clean.some((task) => task.trafficFailure));
  const isServing = anySlotIs(health, "proven");
  // An empty slot is about to get its next task.
  const isMonitored =
    anySlotIs(health, "starting", "empty") || Boolean(service.updateStatus?.traffic?.watchedTaskId);
  const hasFailures = anySlotIs(health, "failing") || hasBadResponses;
  const isSettled = isServing && !hasOldTasks && !hasFailures && !isMonitored;
  // Outside an update, as after the creation, no rule limits the failures, so one working task is enough.
  const worksNow = isUnfinished ? isSettled : isServing && !hasOldTasks;
  const recorded = currentRevisionOf(service).outcome;
  // A pause stands for a failure even if the outcome is not recorded yet.
  const staysFailed =
    awaitsPerson(service) || (isPausedByFailure(service) && recorded === "REVISION_OPEN");
  const hasFailed = isUnfinished ? isPausedByFailure(service) : hasFailures && !hasOldTasks;
  const proofTimesMs = health.map(({ provenAtMs }) => provenAtMs).filter((atMs) => atMs > nowMs);
  return {
    outcome: nextOutcome(recorded, worksNow && !staysFailed, hasFailed),
    scalingOutcome: scalingOutcomeOf(service, health),
    isSettled,
    isServing,
    hasBadResponses,
    isFailing: hasFailures || Boolean(service.outage) || (isPausedByFailure(service) && !isSettled),
    isRollingOut:
      staysFailed || (isUnfinished ? !isSettled : service.updateStatus === null && hasOldTasks),
    exitsCleanly: isServing ? health.some(({ hasCleanExit }) => hasCleanExit) : undefined,
    nextProofMs: proofTimesMs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
  };
}

/** The outcome to record when an update ends. It may have tolerated failures, or the service may have no replicas. */
export function outcomeAtCompletion(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): RevisionOutcome {
  const health = slots.map(slotHealthOf(service, nowMs));
  const recorded = currentRevisionOf(service).outcome;
  return nextOutcome(recorded, anySlotIs(health, "proven"), anySlotIs(health, "failing"));
}

/** A completed outcome is final, and a failed one can still complete. */
export function nextOutcome(recorded: RevisionOutcome, hasPassed: boolean, hasFailed: boolean) {
  if (recorded === "REVISION_COMPLETED" || hasPassed) return "REVISION_COMPLETED";
  return hasFailed ? "REVISION_FAILED" : recorded;
}

function scalingOutcomeOf(
  service: Service,
  health: readonly SlotHealth[],
): RevisionOutcome | undefined {
  const { lastScaling } = revisionHistoryOf(service);
  if (lastScaling?.revision !== currentRevisionOf(service).number) return undefined;
  if (lastScaling.outcome !== "REVISION_OPEN") return lastScaling.outcome;
  if (anySlotIs(health, "failing")) return "REVISION_FAILED";
  const lacksSlots = isReplicated(service) && health.length < desiredReplicas(service);
  return lacksSlots || anySlotIs(health, "starting") ? "REVISION_OPEN" : "REVISION_COMPLETED";
}

function anySlotIs(health: readonly SlotHealth[], ...states: SlotHealth["state"][]): boolean {
  return health.some(({ state }) => states.includes(state));
}
