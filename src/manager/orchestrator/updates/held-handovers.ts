import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isPrepared } from "../handover/handover.ts";
import type { Slot } from "../slots.ts";
import { earliestProofMs } from "../stability/slot-health.ts";
import { configOf } from "../update-settings.ts";
import type { TrackedSlot } from "./update-progress.ts";
import { isUnschedulable, wasReplaced, works } from "./update-progress.ts";

/**
 * Pure: the slots whose old task runs on although its successor may be ready. An update passes over successors that fit
 * nowhere, so many can get a node at once. Their old tasks still stop only as `parallelism` and the reservation allow.
 */
export function heldHandovers(
  service: Service,
  tracked: readonly TrackedSlot[],
  reserved: ReadonlySet<Slot>,
  nowMs: number,
): Set<Slot> {
  const { parallelism, delayMs } = configOf(service);
  const queue: Slot[] = [];
  let free = parallelism || tracked.length;
  for (const item of tracked) {
    const { slot, progress } = item;
    if (reserved.has(slot) || isUnschedulable(service, item)) continue;
    if (progress.kind === "busy" && slot.outdated && works(slot)) {
      if (!progress.isInherited && slot.clean.some(isReadyForHandover)) queue.push(slot);
    } else if (progress.kind === "busy" && slot.tasks.some((task) => wasReplaced(service, task)))
      free -= 1;
    else if (progress.kind === "tried" && slot.tasks.length > 1 && progress.atMs + delayMs > nowMs)
      free -= 1;
  }
  return new Set([...reserved, ...queue.slice(Math.max(0, free))]);
}

/** Pure: an update that has failed stops no further working task for a spec that is not proven. */
export function heldAfterFailure(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): Set<Slot> {
  const isProven = earliestProofMs(service, slots, nowMs) <= nowMs;
  return new Set(isProven ? [] : slots.filter((slot) => slot.outdated && works(slot)));
}

function isReadyForHandover(task: Task): boolean {
  return isPrepared(task) || task.trial?.passed === true;
}
