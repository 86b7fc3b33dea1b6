import { formatBytes } from "../../base/size.ts";

// Pull progress is reported in a task's error text, because Docker clients show only that field, cut to 30 characters.

/** A transfer counts as stalled after this long without new bytes. */
const stalledMs = 15_000;

/** The download progress of an image's layers. */
export interface Transfer {
  readonly doneBytes: number;
  readonly totalBytes: number;
  /** The first and the latest measurement, by a monotonic clock. */
  readonly firstBytes: number;
  readonly firstAtMs: number;
  readonly latestAtMs: number;
}

/** Formats the progress, such as "pulling 120MB/470MB, 12s left". */
export function pullNote(transfer: Transfer, nowMs: number): string {
  const { doneBytes, totalBytes, firstBytes, firstAtMs } = transfer;
  if (doneBytes >= totalBytes) return `unpacking ${formatBytes(totalBytes)}`;
  const bytes = `pulling ${formatBytes(doneBytes)}/${formatBytes(totalBytes)}`;
  if (isStalled(transfer, nowMs)) return `${bytes}, stalled`;
  if (doneBytes <= firstBytes) return bytes;
  const leftMs = ((totalBytes - doneBytes) * (nowMs - firstAtMs)) / (doneBytes - firstBytes);
  return `${bytes}, ${formatRoughDuration(leftMs / 1000)} left`;
}

/** Whether bytes are missing, and none have arrived for a while. */
export function isStalled({ doneBytes, totalBytes, latestAtMs }: Transfer, nowMs: number): boolean {
  return doneBytes < totalBytes && nowMs - latestAtMs >= stalledMs;
}

/** Switches to the next larger unit at 100 seconds, and at 100 minutes. */
function formatRoughDuration(seconds: number): string {
  if (seconds < 100) return `${Math.max(1, Math.round(seconds))}s`;
  return seconds < 6000 ? `${Math.round(seconds / 60)}m` : `${Math.round(seconds / 3600)}h`;
}
