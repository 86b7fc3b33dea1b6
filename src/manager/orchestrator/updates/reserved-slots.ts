import type { Service } from "../../../gen/skep/Service.ts";
import { healthTimeMs } from "../../../model/health-time.ts";
import { rollbackTargetOf } from "../../../model/specs/spec-history.ts";
import { containerTest } from "../dirty.ts";
import { fitsNowhere } from "../handover/handover.ts";
import { afterNodeFaultsMs } from "../node-faults.ts";
import type { Slot } from "../slots.ts";
import { isOccupied } from "../slots.ts";
import { earliestProofMs } from "../stability/slot-health.ts";
import { createdAtMs, specVersionOf } from "../task-facts.ts";
import { configOf, isStartFirst } from "../update-settings.ts";
import { isRollback, startedAtMs } from "../update-status.ts";
import type { TrackedSlot } from "./update-progress.ts";
import { works } from "./update-progress.ts";

/** The working slots that an update leaves alone until a new task is proven. */
export interface Reservation {
  readonly slots: ReadonlySet<Slot>;
  /** Whether the update must not complete yet. */
  readonly awaitsProof: boolean;
  /** When that ends unless a task fails; infinite while no new task runs. */
  readonly untilMs: number;
}

const none: Reservation = {
  slots: new Set(),
  awaitsProof: false,
  untilMs: Number.POSITIVE_INFINITY,
};

/**
 * Pure: without a health check, the last old task is reserved until a new one is proven. After a failure, so are
 * all tasks of the stable spec: the next attempt must succeed in the slots that the failure has left. Nothing is reserved
 * unless another slot can bring the proof.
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
  if (untilMs <= nowMs) return none;
  const canProve = ({ slot, progress }: TrackedSlot): boolean => {
    if (progress.failure || afterNodeFaultsMs(slot.tasks, specVersionOf(service)) > nowMs)
      return false;
    if (progress.kind === "waiting") return mayUpdate(slot);
    return (
      !slot.finished && !slot.clean.some(fitsNowhere) && (isOccupied(slot) || slot.lost.length > 0)
    );
  };
  const working = inUpdateOrder(
    service,
    tracked.filter(({ slot }) => slot.outdated && works(slot)),
  );
  const last = working.findLast(({ slot }) => slot.clean.length === 0) ?? working.at(-1);
  const isStable = runsStableSpec(service);
  const choices = [
    ...(followsFailure ? [working.filter((item) => item === last || isStable(item.slot))] : []),
    ...(last ? [[last]] : []),
  ];
  for (const choice of choices) {
    const slots = new Set(choice.map(({ slot }) => slot));
    for (const { slot, progress } of tracked)
      if (progress.kind === "waiting" && wasAddedInUpdate(service, slot)) slots.add(slot);
    if (tracked.some((item) => !slots.has(item.slot) && canProve(item)))
      return { slots, awaitsProof: true, untilMs };
  }
  return none;
}

function reservedUntilMs(service: Service, slots: readonly Slot[], nowMs: number): number {
  const { failureAction, parallelism } = configOf(service);
  // These settings say that two versions must never run at the same time.
  const isRecreate = parallelism === 0 && !isStartFirst(service);
  if (failureAction === "CONTINUE_UPDATE" || isRecreate) return 0;
  // The tasks of a failed spec are not worth waiting for.
  if (isRollback(service) && !service.specHistory?.fallback) return 0;
  const isChecked = healthTimeMs(service.spec?.task ?? null) > 0;
  return isChecked && !service.specHistory?.followsFailure
    ? 0
    : earliestProofMs(service, slots, nowMs);
}

/** Pure: slots that do not work come first, and those that run the stable spec last. */
export function inUpdateOrder(service: Service, tracked: readonly TrackedSlot[]): TrackedSlot[] {
  const isStable = runsStableSpec(service);
  return tracked
    .map((item) => ({ item, rank: works(item.slot) ? 1 + Number(isStable(item.slot)) : 0 }))
    .sort((a, b) => a.rank - b.rank || a.item.slot.key.slot - b.item.slot.key.slot)
    .map(({ item }) => item);
}

function runsStableSpec(service: Service): (slot: Slot) => boolean {
  const isStable = containerTest(rollbackTargetOf(service));
  return ({ dirty }) => dirty.some(isStable);
}

function wasAddedInUpdate(service: Service, { tasks }: Slot): boolean {
  return (
    Boolean(service.specHistory?.scaledVersion) &&
    tasks.every((task) => createdAtMs(task) > startedAtMs(service))
  );
}
