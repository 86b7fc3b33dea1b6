import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";

// Copying always leaves this much free for the node's other data, or 5% on a small disk.
const reserveBytesMax = 256 * 1024 * 1024;
const reserveInodes = 10_000;
const checkEveryMs = 50;

/** The free bytes beyond the reserve. Negative when the reserve is already in use. */
export function usableBytesOf(space: StatsFs): number {
  return space.bavail * space.bsize - reserveOf(space);
}

/** Whether caches should be dropped: the reserve is in use, or less than 20% of the inodes are free. */
export function isOutOfSpace(space: StatsFs): boolean {
  return usableBytesOf(space) < 0 || space.ffree < space.files / 5;
}

/** The free space that a backup leaves. On a disk that is nearly full already, it may still take half of the rest. */
export function backupReserveOf(space: StatsFs): number {
  return Math.min(reserveOf(space), (space.bavail * space.bsize) / 2);
}

/** Rejects when the file system of a folder becomes nearly full, or with the signal's reason. */
export async function watchFreeSpace(
  folder: string,
  clock: Clock,
  signal: AbortSignal,
  reserveBytes?: number,
): Promise<never> {
  for (;;) {
    await sleep(clock, checkEveryMs, signal);
    await checkFreeSpace(folder, reserveBytes);
  }
}

/** Throws RESOURCE_EXHAUSTED when the file system of a folder is nearly full. */
export async function checkFreeSpace(folder: string, reserveBytes?: number): Promise<void> {
  const space = await statfs(folder);
  const { bavail, bsize, ffree, files } = space;
  const nearlyFull = (left: string) =>
    new ClusterError("RESOURCE_EXHAUSTED", `the disk is nearly full (${left} are left)`);
  if (bavail * bsize < (reserveBytes ?? reserveOf(space)))
    throw nearlyFull(`${Math.floor((bavail * bsize) / 1e6)} MB`);
  if (ffree < Math.min(reserveInodes, files / 20)) throw nearlyFull(`${ffree} inodes`);
}

function reserveOf({ blocks, bsize }: StatsFs): number {
  return Math.min(reserveBytesMax, Math.floor(blocks / 20) * bsize);
}
