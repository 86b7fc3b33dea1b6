import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import { type RowKey, type TableName, type TimeRange, tables } from "./tables.ts";

const timeDigits = 14;

/** A page with fewer keys is the last one. */
export const pageKeys = 2_000;

/** A range of keys, exclusive at both ends. */
export interface KeyRange {
  readonly after: string;
  readonly before: string;
  readonly isNewestFirst: boolean;
}

/** A source of history rows: this manager's memory, its disk, or another manager. */
export interface RowSource {
  /** The first page of the range. */
  keys(table: TableName, range: KeyRange): Promise<readonly string[]>;
  /** Missing rows are omitted. */
  get(table: TableName, keys: readonly string[]): Promise<readonly HistoryRow[]>;
}

/** The stored form of a key, which sorts by time. */
export function encodeKey({ timeMs, id }: RowKey): string {
  return [timeText(timeMs), id].join("/");
}

export function decodeKey(key: string): RowKey {
  return { timeMs: Number(key.slice(0, timeDigits)), id: key.slice(timeDigits + 1) };
}

export function isKey(text: string): boolean {
  return /^\d{14}\//.test(text);
}

function keyRange({ sinceMs, untilMs, isNewestFirst = false }: TimeRange): KeyRange {
  return { after: timeText(sinceMs), before: timeText(untilMs), isNewestFirst };
}

/** The start of the segment that a key belongs to. */
export function segmentStartMs(table: TableName, key: string): number {
  const { timeMs } = decodeKey(key);
  return timeMs - (timeMs % tables[table].segmentMs);
}

/** The first page of those keys that are in the range. */
export function firstPage(keys: Iterable<string>, range: KeyRange): string[] {
  const within = [...keys].filter((key) => key > range.after && key < range.before);
  within.sort((a, b) => (a < b ? -1 : 1));
  return (range.isNewestFirst ? within.reverse() : within).slice(0, pageKeys);
}

/** All pages of a range. */
export async function* keyPages(
  source: RowSource,
  table: TableName,
  times: TimeRange,
): AsyncGenerator<readonly string[]> {
  for (let range = keyRange(times); ;) {
    const page = await source.keys(table, range);
    yield page.filter((key) => times.hasId?.(key.slice(timeDigits + 1)) ?? true);
    const last = page[pageKeys - 1];
    if (last === undefined) return;
    range = range.isNewestFirst ? { ...range, before: last } : { ...range, after: last };
  }
}

/** Fetches the rows with these keys in batches. */
export async function* rowBatches(
  source: RowSource,
  table: TableName,
  keys: readonly string[],
): AsyncGenerator<readonly HistoryRow[]> {
  const { batch } = tables[table];
  for (let start = 0; start < keys.length; start += batch) {
    yield await source.get(table, keys.slice(start, start + batch));
  }
}

function timeText(timeMs: number): string {
  const clamped = Math.min(Math.max(0, Math.floor(timeMs)), 10 ** timeDigits - 1);
  return String(clamped).padStart(timeDigits, "0");
}
