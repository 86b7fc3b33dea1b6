import { silentLogger } from "../../../src/base/log.ts";
import type { WatchMessage } from "../../../src/gen/skep/WatchMessage.ts";
import { encodeKey } from "../../../src/platform/monitoring/manager/history/store/row-source.ts";
import type {
  HistoryTables,
  Row,
  TableName,
  TimeRange,
} from "../../../src/platform/monitoring/manager/history/store/tables.ts";
import { Journal } from "../../../src/platform/problems/manager/journal/journal.ts";
import type {
  EventRange,
  JournalSearch,
} from "../../../src/platform/problems/model/journal-api.ts";
import { entryJson } from "../../../src/rest/history/journal/entry-json.ts";
import type { MemoryStore } from "./memory-proposer.ts";

/** The tables of the history without limits. Journals that share them are like managers that copy from each other. */
export class MemoryTables implements HistoryTables {
  readonly rows = new Map<TableName, Map<string, Row>>();
  readonly now: () => number;
  rowsRead = 0;

  constructor(clock: { now(): number }) {
    this.now = () => clock.now();
  }

  write(table: TableName, rows: readonly Row[]): void {
    const known = this.rows.get(table) ?? new Map<string, Row>();
    for (const row of rows) if (!known.has(encodeKey(row))) known.set(encodeKey(row), row);
    this.rows.set(table, known);
  }

  async *read(table: TableName, range: TimeRange): AsyncGenerator<Row> {
    const sorted = [...(this.rows.get(table) ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
    for (const [, row] of range.isNewestFirst ? sorted.reverse() : sorted) {
      if (row.timeMs < range.sinceMs || row.timeMs >= range.untilMs) continue;
      if (range.hasId?.(row.id) === false) continue;
      this.rowsRead += 1;
      yield row;
    }
  }
}

export function startJournal(
  { store, clock }: Pick<MemoryStore, "store" | "clock">,
  tables = new MemoryTables(clock),
): Journal {
  const journal = new Journal({ store, clock, tables, log: silentLogger });
  journal.start();
  return journal;
}

export async function entriesIn(journal: Journal, search: Partial<JournalSearch> = {}) {
  const all = { sinceMs: 0, untilMs: Infinity, filter: () => true, listsRuns: false, limit: 500 };
  return (await journal.search({ ...all, ...search })).found.map(entryJson);
}

export async function eventsIn(journal: Journal, range: EventRange = { sinceMs: 0 }) {
  const events: WatchMessage[] = [];
  for await (const event of journal.events(range, AbortSignal.abort()).past) events.push(event);
  return events;
}
