import type { HistorySegment } from "../../../../../gen/skep/HistorySegment.ts";
import type { DiskRows } from "./disk-rows.ts";
import type { PeerRows } from "./peer-rows.ts";
import { planExpiry } from "./plan-expiry.ts";
import { keyPages, rowBatches } from "./row-source.ts";
import { type TableLimits, type TableName, tableNames, tables } from "./tables.ts";

/**
 * Selects a peer's segments (time slices of a table) that differ from the local ones and would not expire immediately.
 * Newest first.
 */
export function planCopies(
  local: readonly HistorySegment[],
  remote: readonly HistorySegment[],
  limits: TableLimits,
  nowMs: number,
): HistorySegment[] {
  // Estimate the table after the copy. Where both managers have a segment, the larger overwrites the other in the map.
  const bySize = [...local, ...remote].sort((a, b) => a.bytes - b.bytes);
  const joined = new Map(bySize.map((segment) => [segment.startMs, segment]));
  const expired = planExpiry([...joined.values()], limits, nowMs).map(({ startMs }) => startMs);
  const digests = new Map(local.map(({ startMs, digest }) => [startMs, digest]));
  return remote
    .filter(({ startMs, digest }) => digests.get(startMs) !== digest && !expired.includes(startMs))
    .sort((a, b) => b.startMs - a.startMs);
}

/** Fetches the rows that another manager has and this one lacks. Calls `onCopied` after each batch. */
export async function copyRows(
  peer: PeerRows,
  disk: DiskRows,
  nowMs: number,
  onCopied: () => void,
): Promise<void> {
  const local = await disk.summaries();
  const remote = await peer.summaries();
  const copied = new Map<string, number>();
  for (const table of tableNames) {
    const inTable = (all: readonly HistorySegment[]) =>
      all.filter((segment) => segment.table === table);
    for (const { startMs, digest } of planCopies(
      inTable(local),
      inTable(remote),
      disk.limits(table),
      nowMs,
    )) {
      copied.set(table + startMs, digest);
      // Skip a segment that has not changed on the peer since the last copy.
      if (peer.copied.get(table + startMs) === digest) continue;
      const keys = await missingKeys(peer, disk, table, startMs);
      for await (const rows of rowBatches(peer, table, keys)) {
        await disk.put(rows);
        onCopied();
      }
    }
  }
  peer.copied = copied;
}

async function missingKeys(
  peer: PeerRows,
  disk: DiskRows,
  table: TableName,
  sinceMs: number,
): Promise<string[]> {
  const range = { sinceMs, untilMs: sinceMs + tables[table].segmentMs };
  const keys = new Set<string>();
  for await (const page of keyPages(peer, table, range)) for (const key of page) keys.add(key);
  for await (const page of keyPages(disk, table, range)) for (const key of page) keys.delete(key);
  return [...keys];
}
