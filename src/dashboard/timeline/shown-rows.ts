import type { TimelineRow } from "../../client/timeline/rows.ts";

/** Pure: the rows of one kind, or all for "". Causes come before their symptoms in the metrics, each newest first. */
export function shownRows(oldestFirst: readonly TimelineRow[], kind: string): TimelineRow[] {
  return oldestFirst
    .filter((row) => kind === "" || row.kind === kind)
    .reverse()
    .sort((a, b) => Number(isMeasured(a)) - Number(isMeasured(b)));
}

/** Whether the row comes from the metrics, and not from the journal. */
export function isMeasured({ kind }: TimelineRow): boolean {
  return kind === "metric" || kind === "gap";
}
