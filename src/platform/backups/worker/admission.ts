import type { BackupSize } from "./backup-job.ts";

/** Each running backup has at most one restic or rsync at work, so this bounds the node's memory and disk load. */
const runningMax = 3;
/** A backup may run beside others that are each at least this many times its size. */
const sizeRatio = 4;
/** A backup that has run alone for this long gets a second one beside it, of any size. */
export const aloneMsMax = 60_000;
// What any backup costs, and what each file or folder adds, as the bytes that could be read in that time.
const fixedBytes = 8 * 1024 * 1024;
const entryBytes = 4 * 1024;

/** Chooses the waiting backup that may start now, if any. `waiting` is in order of arrival. */
export function nextToStart<
  Backup extends { readonly size: BackupSize; readonly needsIdleNode?: boolean },
>(
  waiting: readonly Backup[],
  running: readonly { readonly size: BackupSize; readonly sinceMs: number }[],
  nowMs: number,
): Backup | undefined {
  const [first, second] = running;
  if (first === undefined) return waiting[0];
  const [smallest] = waiting
    .filter(({ needsIdleNode }) => !needsIdleNode)
    .sort((a, b) => costOf(a) - costOf(b));
  if (smallest === undefined || running.length >= runningMax) return undefined;
  const isSmall = running.every((other) => sizeRatio * costOf(smallest) <= costOf(other));
  const hasRunLong = second === undefined && nowMs - first.sinceMs >= aloneMsMax;
  return isSmall || hasRunLong ? smallest : undefined;
}

function costOf({ size }: { readonly size: BackupSize }): number {
  return fixedBytes + size.changedBytes + entryBytes * size.entries;
}
