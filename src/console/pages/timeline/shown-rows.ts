import type { TimelineRow } from "../../../client/timeline/rows.ts";

/** Filters rows by kind ("" for all). Journal entries come before metric anomalies, and each group is newest first. */
export function shownRows(oldestFirst: readonly TimelineRow[], kind: string): TimelineRow[] {
  return oldestFirst
    .filter((row) => kind === "" || row.kind === kind)
    .reverse()
    .sort((a, b) => Number(isMetricRow(a)) - Number(isMetricRow(b)));
}

/** Whether the row comes from the metrics, and not from the journal. */
export function isMetricRow({ kind }: TimelineRow): boolean {
  return kind === "metric" || kind === "gap";
}
