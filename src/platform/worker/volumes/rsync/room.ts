import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";

// A copy leaves this much to the node's other data, or a twentieth of a small disk.
const reserveBytes = 256 * 1024 * 1024;
const reserveInodes = 10_000;
const checkEveryMs = 50;

/** Pure: the bytes that copies may still take. Negative when the reserve is in use. */
export function roomOf({
  bavail,
  blocks,
  bsize,
}: Pick<StatsFs, "bavail" | "blocks" | "bsize">): number {
  return bavail * bsize - Math.min(reserveBytes, Math.floor(blocks / 20) * bsize);
}

/** Rejects when the file system of a folder becomes nearly full, or with the signal's reason. */
export async function watchRoom(folder: string, clock: Clock, signal: AbortSignal): Promise<never> {
  for (;;) {
    await sleep(clock, checkEveryMs, signal);
    await checkRoom(folder);
  }
}

/** Throws RESOURCE_EXHAUSTED when the file system of a folder is nearly full. */
export async function checkRoom(folder: string): Promise<void> {
  const space = await statfs(folder);
  const { bavail, bsize, ffree, files } = space;
  if (roomOf(space) < 0) {
    const left = `${Math.floor((bavail * bsize) / 1e6)} MB are left`;
    throw new ClusterError("RESOURCE_EXHAUSTED", `the disk is nearly full (${left})`);
  }
  if (ffree < Math.min(reserveInodes, files / 20)) {
    const left = `${ffree} inodes are left`;
    throw new ClusterError("RESOURCE_EXHAUSTED", `the disk is nearly full (${left})`);
  }
}
