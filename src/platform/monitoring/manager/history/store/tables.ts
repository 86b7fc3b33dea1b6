const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

export interface TableLimits {
  /** The time span of a segment, the unit of storage, syncing and deletion. Part of the on-disk format. */
  readonly segmentMs: number;
  /** The retention, in recorded time. `bytesMax` takes precedence. */
  readonly keepMs: number;
  readonly bytesMax: number;
  /** The number of rows per read or copy. */
  readonly batch: number;
}

/**
 * The history tables, in the order in which a new manager copies them. The keys are folder names. "curves-*" hold
 * downsampled time series.
 */
export const tables = {
  journal: { segmentMs: dayMs, keepMs: 31 * dayMs, bytesMax: 14e6, batch: 200 },
  "journal-repeats": { segmentMs: dayMs, keepMs: 31 * dayMs, bytesMax: 16e6, batch: 200 },
  events: { segmentMs: dayMs, keepMs: 31 * dayMs, bytesMax: 10e6, batch: 200 },
  "events-repeats": { segmentMs: dayMs, keepMs: 31 * dayMs, bytesMax: 10e6, batch: 200 },
  "curves-12h": { segmentMs: 8 * dayMs, keepMs: 31 * dayMs, bytesMax: 10e6, batch: 8 },
  "curves-2h": { segmentMs: 4 * dayMs, keepMs: 31 * dayMs, bytesMax: 35e6, batch: 8 },
  "curves-30m": { segmentMs: dayMs, keepMs: 31 * dayMs, bytesMax: 95e6, batch: 8 },
  "curves-5m": { segmentMs: 4 * hourMs, keepMs: 6 * dayMs, bytesMax: 110e6, batch: 8 },
  "curves-1m": { segmentMs: hourMs, keepMs: 36 * hourMs, bytesMax: 135e6, batch: 8 },
  readings: { segmentMs: 6 * minuteMs, keepMs: 2 * hourMs, bytesMax: 55e6, batch: 12 },
} as const satisfies Record<string, TableLimits>;

export type TableName = keyof typeof tables;

export const tableNames: readonly TableName[] = Object.keys(tables).filter(isTableName);

/** A segment with this many rows drops further writes. */
export const segmentRowsMax = 20_000;

export function isTableName(name: string): name is TableName {
  return Object.hasOwn(tables, name);
}

/** What identifies a row in its table. */
export interface RowKey {
  /** Whole milliseconds since 1970. */
  readonly timeMs: number;
  /** A short id that distinguishes and orders rows with the same time. */
  readonly id: string;
}

export interface Row extends RowKey {
  readonly value: Buffer;
}

/** From `sinceMs` to just before `untilMs`, which may be infinite. */
export interface TimeRange {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly isNewestFirst?: boolean;
  /** A filter on the id. Rows that do not match are skipped without being read. */
  readonly hasId?: (id: string) => boolean;
}

/**
 * Time-ordered tables that are replicated to every manager. Any manager may read and write, even without a quorum.
 * Reads throw UNAVAILABLE if neither the local disk nor another manager responds.
 */
export interface HistoryTables {
  /** The time for new rows: that of the host, corrected if most nodes disagree with it. It may jump. */
  now(): number;
  /**
   * Adds rows, which can be read at once. They reach the disk and the other managers in the background. A row never
   * changes: one whose key exists is ignored.
   */
  write(table: TableName, rows: readonly Row[]): void;
  read(table: TableName, range: TimeRange): AsyncIterable<Row>;
}
