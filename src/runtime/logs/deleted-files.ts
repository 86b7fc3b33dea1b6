import { formatBytes } from "../../base/size.ts";
import { type LogEntry, parseRecords } from "./log-parser.ts";

/** How long, and how much, a reader may keep of a log's deleted files. They use disk space until they are closed. */
export interface Grace {
  /** A reader that has not read for this long keeps none. */
  readonly stallMs: number;
  /** Not counting the file that was deleted last, which even the fastest reader may still have to finish. */
  readonly bytesMax: number;
}

/** Lets a reader catch up after a burst of output. All readers that follow a log share the same files. */
export const readerGrace: Grace = { stallMs: 5_000, bytesMax: 16 * 2 ** 20 };
/** An attached client's output is often data, as in `run IMAGE tar c . | gzip`, which a gap would ruin. */
export const attachGrace: Grace = { stallMs: Infinity, bytesMax: 2 ** 30 };

/** The log of a removed container does not grow, and so stays within its limits. */
const removedStallMs = 60_000;
const filesMax = 256;

/** Given the sizes of the deleted files that a reader has open, oldest first, says how many of them it must close. */
export function planClosing(
  sizes: readonly number[],
  { idleMs, isRemoved }: { readonly idleMs: number; readonly isRemoved: boolean },
  grace: Grace,
): number {
  if (isRemoved) return idleMs >= Math.max(removedStallMs, grace.stallMs) ? sizes.length : 0;
  if (idleMs >= grace.stallMs) return sizes.length;
  let bytes = sizes.slice(0, -1).reduce((sum, size) => sum + size, 0);
  let count = 0;
  for (; bytes > grace.bytesMax || sizes.length - count > filesMax; count += 1)
    bytes -= sizes[count] ?? 0;
  return count;
}

/**
 * The line that stands in for missed output, whose size may be unknown. It has the time of the records after it, so
 * that it is sorted there.
 */
export function gapNotice(
  missedBytes: number | undefined,
  recordsAfter: Buffer,
  nowMs: number,
): LogEntry {
  const [{ atMs, nanos } = { atMs: nowMs, nanos: (nowMs % 1_000) * 1e6 }] =
    parseRecords(recordsAfter);
  const amount = missedBytes === undefined ? "parts" : formatBytes(missedBytes);
  const text = `skep: ${amount} of this log are missing here, because they were deleted before they were read\n`;
  return { atMs, nanos, stream: "stderr", data: Buffer.from(text), isNotice: true };
}
