import type { JournalEntryJson } from "../../api/wire/history.ts";

/** Entries of the journal that are too close to each other for marks of their own. */
export interface MarkGroup {
  /** The place of the first on the axis, from 0 to 1. */
  readonly share: number;
  readonly entries: readonly JournalEntryJson[];
}

/** So many marks fit side by side on a phone. */
const marksMax = 14;

/** Pure: the marks between two times, from entries that are oldest first. A job's run gets one only if it fails. */
export function markGroups(
  entries: readonly JournalEntryJson[],
  from: number,
  to: number,
): MarkGroup[] {
  const groups: { share: number; entries: JournalEntryJson[] }[] = [];
  for (const entry of entries) {
    if (entry.Time < from || entry.Time > to || (entry.Kind === "job" && !entry.IsFault)) continue;
    const share = (entry.Time - from) / (to - from);
    const last = groups.at(-1);
    if (last !== undefined && share - last.share < 1 / marksMax) last.entries.push(entry);
    else groups.push({ share, entries: [entry] });
  }
  return groups;
}
