const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

export interface TableLimits {
  /** The span of time whose rows are stored, compared and deleted together. It is part of the stored format. */
  readonly segmentMs: number;
  /** So much recorded time is kept, as far as it fits into `bytesMax`. */
  readonly keepMs: number;
  readonly bytesMax: number;
  /** So many rows are read, or copied, at once. */
  readonly batch: number;
}

/** The tables of the record, in the order in which a new manager copies them. Their names are those of folders. */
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

/** A segment takes no further rows. */
export const segmentRowsMax = 20_000;

export function isTableName(name: string): name is TableName {
  return Object.hasOwn(tables, name);
}

/** What identifies a row in its table. */
export interface RowKey {
  /** Whole milliseconds since 1970. */
  readonly timeMs: number;
  /** A short text that tells rows of the same time apart, and orders them. */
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
  /** Other rows are skipped without the cost of reading them. */
  readonly hasId?: (id: string) => boolean;
}

/**
 * Tables of rows that are ordered by time, and of which every manager has a copy. Any manager may read and write, also
 * without a quorum. Reads throw UNAVAILABLE if neither this manager's disk nor another manager answers.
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
