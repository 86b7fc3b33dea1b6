import type { Service } from "../../../gen/skep/Service.ts";
import { healthTimeMs } from "../../../model/health-time.ts";
import { stableSpecOf } from "../../../model/specs/revisions.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { createContainerMatcher } from "../dirty.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { nodeFaultRetryAtMs } from "../node-faults.ts";
import { earliestProofMs } from "../revisions/slot-health.ts";
import type { Slot } from "../slots.ts";
import { isOccupied } from "../slots.ts";
import { createdAtMs, specVersionOf } from "../task-queries.ts";
import { activeUpdateConfigOf, isStartFirst } from "../update-settings.ts";
import { isRollback, startedAtMs } from "../update-status.ts";
import type { TrackedSlot } from "./update-progress.ts";
import { isSlotWorking } from "./update-progress.ts";

/**
 * The working slots that an update must not touch until a new task is proven, that is, has run long enough to trust.
 */
export interface Reservation {
  readonly slots: ReadonlySet<Slot>;
  /** Whether the update must not complete yet. */
  readonly awaitsProof: boolean;
  /** When the reservation ends unless a task fails; infinite while no new task runs. */
  readonly untilMs: number;
}

const noReservation: Reservation = {
  slots: new Set(),
  awaitsProof: false,
  untilMs: Number.POSITIVE_INFINITY,
};

/**
 * Without a health check, reserves the last old task until a new one is proven. After a failed update, reserves all
 * tasks of the stable spec, so that the retry must first succeed in the slots that are already broken. Reserves nothing
 * if no other slot could prove the new spec.
 */
export function reserveSlots(
  service: Service,
  tracked: readonly TrackedSlot[],
  mayUpdate: (slot: Slot) => boolean,
  nowMs: number,
): Reservation {
  const followsFailure = service.specHistory?.followsFailure === true;
  const untilMs = reservedUntilMs(
    service,
    tracked.map(({ slot }) => slot),
    nowMs,
  );
  if (untilMs <= nowMs) return noReservation;
  // Whether the slot can be expected to run a task of the new spec. Such tasks are in `slot.clean`.
  const canProve = ({ slot, progress }: TrackedSlot): boolean => {
    if (progress.failure) return false;
    const isBackingOff = nodeFaultRetryAtMs(slot.tasks, specVersionOf(service)) > nowMs;
    if (isBackingOff) return false;
    if (progress.kind === "waiting") return mayUpdate(slot);
    const isStuck = slot.finished || slot.clean.some(fitsNowhere);
    const isAboutToRestart = slot.lost.length > 0;
    return !isStuck && (isOccupied(slot) || isAboutToRestart);
  };
  const working = inUpdateOrder(
    service,
    tracked.filter(({ slot }) => slot.outdated && isSlotWorking(slot)),
  );
  // Prefer a slot that has no successor yet.
  const last = working.findLast(({ slot }) => slot.clean.length === 0) ?? working.at(-1);
  const isStable = runsStableSpec(service);
  // The sets of slots that could be reserved, largest first. Use the first that leaves a slot to prove the new spec.
  const choices: TrackedSlot[][] = [];
  if (followsFailure) choices.push(working.filter((item) => item === last || isStable(item.slot)));
  if (last) choices.push([last]);
  for (const choice of choices) {
    const slots = new Set(choice.map(({ slot }) => slot));
    // Also reserve the slots that a scale-up added with the old spec.
    for (const { slot, progress } of tracked)
      if (progress.kind === "waiting" && wasAddedInUpdate(service, slot)) slots.add(slot);
    if (tracked.some((item) => !slots.has(item.slot) && canProve(item)))
      return { slots, awaitsProof: true, untilMs };
  }
  return noReservation;
}

/** When the reservation ends; 0 if the update needs none. */
function reservedUntilMs(service: Service, slots: readonly Slot[], nowMs: number): number {
  const { failureAction, parallelism } = activeUpdateConfigOf(service);
  // These settings say that two versions must never run at the same time.
  const isRecreate = parallelism === 0 && !isStartFirst(service);
  if (failureAction === "CONTINUE_UPDATE" || isRecreate) return 0;
  // A rollback without a `fallback` spec is leaving a failed spec, whose tasks are not worth protecting until the
  // rollback has failed too.
  const { fallback, followsFailure } = specHistoryOf(service);
  if (isRollback(service) && !fallback && !followsFailure) return 0;
  const hasHealthCheck = healthTimeMs(service.spec?.task ?? null) > 0;
  return hasHealthCheck && !followsFailure ? 0 : earliestProofMs(service, slots, nowMs);
}

/** Sorts slots for updating: broken slots first, and those that run the stable spec last. */
export function inUpdateOrder(service: Service, tracked: readonly TrackedSlot[]): TrackedSlot[] {
  const isStable = runsStableSpec(service);
  const rankOf = (slot: Slot): number => {
    if (!isSlotWorking(slot)) return 0;
    return isStable(slot) ? 2 : 1;
  };
  return tracked
    .map((item) => ({ item, rank: rankOf(item.slot) }))
    .sort((a, b) => a.rank - b.rank || a.item.slot.key.slot - b.item.slot.key.slot)
    .map(({ item }) => item);
}

function runsStableSpec(service: Service): (slot: Slot) => boolean {
  const isStable = createContainerMatcher(stableSpecOf(service));
  return ({ dirty: oldTasks }) => oldTasks.some(isStable);
}

function wasAddedInUpdate(service: Service, { tasks }: Slot): boolean {
  return (
    Boolean(service.specHistory?.scaledVersion) &&
    tasks.every((task) => createdAtMs(task) > startedAtMs(service))
  );
}
