import { namedVolumesOf } from "../../../model/volumes/task-volumes.ts";
import { isRunning, type Slot } from "../slots.ts";
import { brokenPathsOf, type NodeLookup } from "../task-facts.ts";

/** The `count` lowest numbers from `first` that are not in `taken`. */
export function lowestFree(taken: ReadonlySet<number>, count: number, first: number): number[] {
  const free: number[] = [];
  for (let number = first; free.length < count; number += 1) {
    if (!taken.has(number)) free.push(number);
  }
  return free;
}

/**
 * Chooses the `count` slots to remove when a service is scaled down. Empty slots come first, then those without a node,
 * then those behind the most broken data paths, then those on the nodes with the most tasks of the service. Among
 * those, slots that are not running come first. Spared slots come after all of these.
 * Volumes change this: a task that is on the node of the service's volume goes last, and slots that have volumes of
 * their own go from the highest down, so that each number of replicas always means the same volumes.
 */
export function scaleDownVictims(
  slots: readonly Slot[],
  count: number,
  nodes?: NodeLookup,
  isSpared: (slot: Slot) => boolean = () => false,
): Slot[] {
  if (count <= 0) return [];
  if (slots.some(hasOwnVolume))
    return slots.toSorted((a, b) => b.key.slot - a.key.slot).slice(0, count);
  const isAtHome = (slot: Slot): boolean =>
    [...slot.clean, ...slot.dirty].some((task) => nodes?.hasVolumeOf?.(task) === true);
  const pathsOf = (slot: Slot): number => {
    const task = slot.clean[0] ?? slot.dirty[0];
    return task && nodes ? brokenPathsOf(task, nodes) : 0;
  };
  const ordered = [...slots].sort(
    (a, b) => Number(isRunning(b)) - Number(isRunning(a)) || a.key.slot - b.key.slot,
  );
  const copies = new Map<string, number>();
  const ranked = ordered.map((slot, order) => ({
    slot,
    order,
    protection: isAtHome(slot) ? 2 : Number(isSpared(slot)),
    rank: isAtHome(slot) ? -1 : rankOf(slot, copies) + pathsOf(slot) * slots.length,
  }));
  ranked.sort((a, b) => a.protection - b.protection || b.rank - a.rank || b.order - a.order);
  return ranked.slice(0, count).map(({ slot }) => slot);
}

function hasOwnVolume({ tasks }: Slot): boolean {
  return tasks
    .slice(-1)
    .flatMap(namedVolumesOf)
    .some(({ isPerSlot }) => isPerSlot);
}

/** The number of preferred slots on the same node. Slots without a task or node rank highest. */
function rankOf(slot: Slot, copies: Map<string, number>): number {
  const task = slot.clean[0] ?? slot.dirty[0];
  if (task === undefined) return Number.MAX_SAFE_INTEGER;
  if (task.nodeId === "") return Number.MAX_SAFE_INTEGER - 1;
  const rank = copies.get(task.nodeId) ?? 0;
  copies.set(task.nodeId, rank + 1);
  return rank;
}
