import { formatBytes } from "../../base/size.ts";

// Docker's clients show only the error text of a task, and 30 characters of it. So that text also says how far the
// task's image is. Older clients know such a note by its beginning.

/** Without new bytes for this long, a transfer has no time left to show. */
const stalledMs = 15_000;

/** How far the layers of an image have arrived. */
export interface Transfer {
  readonly doneBytes: number;
  readonly totalBytes: number;
  /** The first and the latest measurement, by a monotonic clock. */
  readonly firstBytes: number;
  readonly firstAtMs: number;
  readonly latestAtMs: number;
}

/** Pure: a text such as "pulling 120MB/470MB, 12s left". */
export function pullNote(transfer: Transfer, nowMs: number): string {
  const { doneBytes, totalBytes, firstBytes, firstAtMs } = transfer;
  if (doneBytes >= totalBytes) return `unpacking ${formatBytes(totalBytes)}`;
  const bytes = `pulling ${formatBytes(doneBytes)}/${formatBytes(totalBytes)}`;
  if (isStalled(transfer, nowMs)) return `${bytes}, stalled`;
  if (doneBytes <= firstBytes) return bytes;
  const leftMs = ((totalBytes - doneBytes) * (nowMs - firstAtMs)) / (doneBytes - firstBytes);
  return `${bytes}, ${roughly(leftMs / 1000)} left`;
}

/** Whether bytes are missing, and none have arrived for a while. */
export function isStalled({ doneBytes, totalBytes, latestAtMs }: Transfer, nowMs: number): boolean {
  return doneBytes < totalBytes && nowMs - latestAtMs >= stalledMs;
}

function roughly(seconds: number): string {
  if (seconds < 100) return `${Math.max(1, Math.round(seconds))}s`;
  return seconds < 6000 ? `${Math.round(seconds / 60)}m` : `${Math.round(seconds / 3600)}h`;
}
