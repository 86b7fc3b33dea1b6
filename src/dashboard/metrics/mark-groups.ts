import type { JournalEntryJson } from "../../api/wire/history.ts";

/** Entries of the journal that are too close to each other for marks of their own. */
export interface MarkGroup {
  /** The place of the first on the axis, from 0 to 1. */
  readonly share: number;
  /** The places of the others, as far as they can be told apart. */
  readonly later: readonly number[];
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
  const groups: { share: number; later: number[]; entries: JournalEntryJson[] }[] = [];
  for (const entry of entries) {
    if (entry.Time < from || entry.Time > to || (entry.Kind === "job" && !entry.IsFault)) continue;
    const share = (entry.Time - from) / (to - from);
    const last = groups.at(-1);
    if (last !== undefined && share - last.share < 1 / marksMax) {
      last.entries.push(entry);
      if (share - (last.later.at(-1) ?? last.share) > 0.01) last.later.push(share);
    } else groups.push({ share, later: [], entries: [entry] });
  }
  return groups;
}
