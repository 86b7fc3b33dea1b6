import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { isPrepared } from "../handover/handover.ts";
import { earliestProofMs } from "../revisions/slot-health.ts";
import type { Slot } from "../slots.ts";
import { activeUpdateConfigOf } from "../update-settings.ts";
import type { TrackedSlot } from "./update-progress.ts";
import { isSlotWorking, isUnschedulable, wasReplaced } from "./update-progress.ts";

/**
 * Returns the slots whose old task must keep running even if its successor is ready. An update skips unschedulable
 * successors, so many of them can get a node at once. Their old tasks must still stop no faster than `parallelism`
 * allows, and never in `reserved` slots.
 */
export function heldHandovers(
  service: Service,
  tracked: readonly TrackedSlot[],
  reserved: ReadonlySet<Slot>,
  nowMs: number,
): Set<Slot> {
  const { parallelism, delayMs } = activeUpdateConfigOf(service);
  const readySlots: Slot[] = [];
  let budget = parallelism || tracked.length; // A parallelism of 0 means no limit.
  for (const item of tracked) {
    const { slot, progress } = item;
    if (reserved.has(slot) || isUnschedulable(service, item)) continue;
    if (progress.kind === "busy") {
      // The successor (in `slot.clean`) does not run yet. An inherited one was created for an earlier spec version.
      const isOldTaskServing = slot.outdated && isSlotWorking(slot);
      if (isOldTaskServing) {
        if (!progress.isInherited && slot.clean.some(isReadyForHandover)) readySlots.push(slot);
      } else if (slot.tasks.some((task) => wasReplaced(service, task))) budget -= 1;
    } else if (progress.kind === "tried") {
      // The successor has started or failed. Its slot counts until the update delay has passed.
      const hadPredecessor = slot.tasks.length > 1;
      if (hadPredecessor && progress.atMs + delayMs > nowMs) budget -= 1;
    }
  }
  const overBudget = readySlots.slice(Math.max(0, budget));
  return new Set([...reserved, ...overBudget]);
}

/** After a failure, holds all working old tasks until a task of the new spec is proven, by running long enough. */
export function heldAfterFailure(
  service: Service,
  slots: readonly Slot[],
  nowMs: number,
): Set<Slot> {
  const isProven = earliestProofMs(service, slots, nowMs) <= nowMs;
  return new Set(isProven ? [] : slots.filter((slot) => slot.outdated && isSlotWorking(slot)));
}

/** Whether the task is prepared, or has passed its preflight (`trial`), a dry run of the preparation. */
function isReadyForHandover(task: Task): boolean {
  return isPrepared(task) || task.trial?.passed === true;
}
