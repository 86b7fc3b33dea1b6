import type { PruneFilter } from "../../model/images/build-request.ts";
import type { CacheEntry } from "../context/cache-entry.ts";

/**
 * Pure: the entries that a prune removes, beginning with those that were used least recently. Of the steps of one
 * build, the last go first, because they are of no use without the earlier ones.
 */
export function staleEntries<Entry extends Omit<CacheEntry, "remove">>(
  entries: readonly Entry[],
  { beforeMs = Infinity, keptBytes = 0 }: PruneFilter,
): Entry[] {
  let bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
  const stale: Entry[] = [];
  for (const entry of entries.toSorted(
    (a, b) => a.usedMs - b.usedMs || b.createdMs - a.createdMs,
  )) {
    if (keptBytes > 0 && bytes <= keptBytes) break;
    if (entry.isInUse || entry.usedMs > beforeMs) continue;
    stale.push(entry);
    bytes -= entry.bytes;
  }
  return stale;
}
