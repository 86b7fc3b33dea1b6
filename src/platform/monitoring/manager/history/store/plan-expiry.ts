import type { HistorySegment } from "../../../../../gen/skep/HistorySegment.ts";
import { type TableLimits, type TableName, tables } from "./tables.ts";

/** The maximum fraction of the disk that the history may use. */
const diskShare = 0.05;

type Sized = Pick<HistorySegment, "startMs" | "recordedMs" | "bytes">;

/** A table's limits on a disk of this size. */
export function limitsOn(table: TableName, diskBytes: number): TableLimits {
  const allBytes = Object.values(tables).reduce((sum, { bytesMax }) => sum + bytesMax, 0);
  const scale = Math.min(1, (diskBytes * diskShare) / allBytes);
  return { ...tables[table], bytesMax: tables[table].bytesMax * scale };
}

/**
 * Selects the segments (time slices) of a table to delete. Retention is measured in recorded time rather than age, so a
 * wrong clock deletes nothing. The clock is only used to protect recent segments from eviction by future-dated ones.
 */
export function planExpiry<Segment extends Sized>(
  segments: readonly Segment[],
  { segmentMs, keepMs, bytesMax }: TableLimits,
  nowMs: number,
): Segment[] {
  const isRecent = ({ startMs }: Sized): boolean =>
    startMs + segmentMs > nowMs - keepMs && startMs <= nowMs + segmentMs;
  const candidates = [...segments].sort(
    (a, b) => Number(isRecent(a)) - Number(isRecent(b)) || a.startMs - b.startMs,
  );
  // Also cap the count, because nearly empty segments would never add up to `keepMs`.
  const spareSegments = 16;
  const countMax = Math.ceil(keepMs / segmentMs) + spareSegments;
  let bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  let recordedMs = segments.reduce((sum, segment) => sum + segment.recordedMs, 0);
  const expired: Segment[] = [];
  // The last candidate is always retained.
  for (const segment of candidates.slice(0, -1)) {
    recordedMs -= segment.recordedMs; // The recorded time that would remain without this segment.
    const exceedsRetention = recordedMs >= keepMs || segments.length - expired.length > countMax;
    const isOutdated = exceedsRetention && !isRecent(segment);
    if (bytes <= bytesMax && !isOutdated) break;
    bytes -= segment.bytes;
    expired.push(segment);
  }
  return expired;
}
