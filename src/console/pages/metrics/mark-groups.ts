import type { JournalEntryJson } from "../../../api/wire/history.ts";

/** Journal entries that are so close in time that they share one chart marker. */
export interface MarkGroup {
  /** The first entry's position on the time axis, from 0 to 1. */
  readonly position: number;
  /** The positions of the later entries that are far enough apart to be visible. */
  readonly later: readonly number[];
  readonly entries: readonly JournalEntryJson[];
}

/** The number of markers that fit side by side on a phone. */
const marksMax = 14;
/** The smallest distance between two visible positions within a group, as a share of the axis. */
const visibleGapMin = 0.01;

/** Groups entries, sorted oldest first, into markers for a time range. Successful job runs are skipped. */
export function markGroups(
  entries: readonly JournalEntryJson[],
  from: number,
  to: number,
): MarkGroup[] {
  const groups: { position: number; later: number[]; entries: JournalEntryJson[] }[] = [];
  for (const entry of entries) {
    if (entry.Time < from || entry.Time > to || (entry.Kind === "job" && !entry.IsFault)) continue;
    const position = (entry.Time - from) / (to - from);
    const last = groups.at(-1);
    if (last !== undefined && position - last.position < 1 / marksMax) {
      last.entries.push(entry);
      const previousPosition = last.later.at(-1) ?? last.position;
      if (position - previousPosition > visibleGapMin) last.later.push(position);
    } else groups.push({ position, later: [], entries: [entry] });
  }
  return groups;
}
