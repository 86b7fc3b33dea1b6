import type { Usage } from "../gen/skep/Usage.ts";

/** How often nodes measure their tasks, and the leader adds to its history. */
export const usageIntervalMs = 5_000;

/** An older measurement no longer counts as current. */
export const currentMs = 3 * usageIntervalMs;

/** A node with more tasks sends further heartbeats. This many fit into the 64 KiB that the leader accepts. */
export const usagesPerHeartbeatMax = 1_000;

/** Far more than any host has, and little enough that sums stay finite. */
const valueMax = 1e15;

/** The values in a fixed order, for compact storage. */
export function usageValues(usage: Usage): number[] {
  return [
    usage.cpus,
    usage.memoryBytes,
    usage.receivedBytesPerSecond,
    usage.sentBytesPerSecond,
    usage.connectionsPerSecond,
  ];
}

/** The reverse of `usageValues`, for values that begin at `offset`. */
export function usageAt(values: ArrayLike<number>, offset: number): Usage {
  return {
    cpus: values[offset] ?? Number.NaN,
    memoryBytes: values[offset + 1] ?? Number.NaN,
    receivedBytesPerSecond: values[offset + 2] ?? Number.NaN,
    sentBytesPerSecond: values[offset + 3] ?? Number.NaN,
    connectionsPerSecond: values[offset + 4] ?? Number.NaN,
  };
}

/** Whether a task can have used this. Only its network rates may be unknown. */
export function isPlausible(usage: Usage): boolean {
  if (Number.isNaN(usage.cpus + usage.memoryBytes)) return false;
  return usageValues(usage).every(isPossible);
}

/** Whether a node can have measured this. NaN stands for an unknown value, and is possible. */
export function isPossible(value: number): boolean {
  return !(value < 0 || value > valueMax);
}

/** How full a disk is. As in `df`, the blocks that only root may use do not count. */
export function diskShareOf(usedBytes: number, freeBytes: number): number {
  return usedBytes / (usedBytes + freeBytes);
}

/** A rate of the sum is unknown only if it is unknown in both. */
export function addUsage(a: Usage, b: Usage): Usage {
  return {
    cpus: a.cpus + b.cpus,
    memoryBytes: a.memoryBytes + b.memoryBytes,
    receivedBytesPerSecond: addKnown(a.receivedBytesPerSecond, b.receivedBytesPerSecond),
    sentBytesPerSecond: addKnown(a.sentBytesPerSecond, b.sentBytesPerSecond),
    connectionsPerSecond: addKnown(a.connectionsPerSecond, b.connectionsPerSecond),
  };
}

/** NaN only if both are. */
export function addKnown(a: number, b: number): number {
  return Number.isNaN(a) ? b : a + (b || 0);
}
