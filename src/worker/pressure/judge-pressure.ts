import { formatMemory } from "../../base/size.ts";
import type { Shortage } from "../../gen/skep/Shortage.ts";

const miB = 1024 ** 2;
/** A shortage lasts until this much more than its mark is free, because each change is a write to Raft. */
const recoveryFactor = 1.25;

/**
 * A resource is low below the smaller of `share` and `low`, so a large disk that is 95 % full is not. It is used up
 * below `usedUp`, or half of the low mark if that is less.
 */
const marks = {
  disk: { noun: "disk space", share: 0.1, low: 1024 * miB, usedUp: 16 * miB },
  inodes: { noun: "inodes", share: 0.05, low: 50_000, usedUp: 128 },
  memory: { noun: "memory", share: 0.1, low: 256 * miB, usedUp: 32 * miB },
  pids: { noun: "process ids", share: 0.1, low: 1000, usedUp: 32 },
} as const;

export type Resource = keyof typeof marks;

/** How much of a resource is left in one place. */
export interface Reading {
  readonly resource: Resource;
  /** Ends a sentence, such as "at /var/lib/skep". */
  readonly place: string;
  /** 0 if it is unknown, as the inodes of Btrfs are. */
  readonly total: number;
  readonly free: number;
}

/** Pure: the worst shortage of each resource. Its text does not change with the readings. */
export function judgePressure(
  readings: readonly Reading[],
  before: readonly Shortage[],
): Shortage[] {
  const worst = new Map<Resource, Shortage>();
  for (const reading of readings) {
    const last = before.find(({ resource }) => resource === reading.resource);
    const shortage = shortageOf(reading, last);
    const other = worst.get(reading.resource);
    if (shortage !== undefined && (other === undefined || (shortage.isUsedUp && !other.isUsedUp))) {
      worst.set(reading.resource, shortage);
    }
  }
  return [...worst.values()];
}

/** Pure: how much of a resource that is used up must be freed until it is not even low; undefined if it is not used up. */
export function neededToRecover(reading: Reading): number | undefined {
  if (!shortageOf(reading, undefined)?.isUsedUp) return undefined;
  return lowMarkOf(reading.resource, reading.total) - reading.free;
}

function lowMarkOf(resource: Resource, total: number): number {
  const { share, low } = marks[resource];
  return Math.floor(Math.min(low, total * share));
}

function shortageOf(
  { resource, place, total, free }: Reading,
  last: Shortage | undefined,
): Shortage | undefined {
  const { noun, usedUp } = marks[resource];
  const lowMark = lowMarkOf(resource, total);
  if (free < Math.min(usedUp, lowMark / 2) * (last?.isUsedUp ? recoveryFactor : 1)) {
    return { resource, isUsedUp: true, message: `the node is out of ${noun} ${place}` };
  }
  if (free >= lowMark * (last === undefined ? 1 : recoveryFactor)) return undefined;
  const amount = resource === "disk" || resource === "memory" ? formatMemory(lowMark) : lowMark;
  const message = `the node is low on ${noun} ${place} (it needs ${amount} to spare)`;
  return { resource, isUsedUp: false, message };
}
