import { byText } from "../../../../base/lists.ts";
import type {
  HistoryTables,
  Row,
  TableName,
  TimeRange,
} from "../../../monitoring/manager/history/store/tables.ts";

const windowMs = 6 * 3_600_000;
/** How many rows per topic and time window go to the primary table, by weight. */
const quotas = { always: Infinity, notable: 30, routine: 3 };
/** The per-window quota for the routine rows of all topics combined. */
const routineBytesMax = 40_000;
/** The counters are reset when there are more than this. */
const topicsMax = 2_000;

export interface TieredRow extends Row {
  /** Near-identical rows share a topic. */
  readonly topic: string;
  readonly weight: keyof typeof quotas;
}

/**
 * A primary table and a repeats table, read as one. A full table drops its oldest days, so repetitive rows go to the
 * repeats table, where they can only evict each other. Managers may classify a row differently, so reads deduplicate.
 */
export class TieredTable {
  readonly #tables: HistoryTables;
  readonly #names: readonly [primary: TableName, repeats: TableName];
  readonly #counts = new Map<string, number>();

  constructor(tables: HistoryTables, name: "journal" | "events") {
    this.#tables = tables;
    this.#names = [name, `${name}-repeats`];
  }

  write(items: readonly TieredRow[]): void {
    const [primary, repeats] = this.#names;
    const rowsByTable = Map.groupBy(items, (item) =>
      this.#admitToPrimary(item) ? primary : repeats,
    );
    for (const [name, rows] of rowsByTable) this.#tables.write(name, rows);
  }

  /** Merges the two sorted tables. A row that is in both is returned once. */
  async *read(range: TimeRange): AsyncGenerator<Row> {
    const [primary, repeats] = this.#names;
    const repeatRows = this.#tables.read(repeats, range)[Symbol.asyncIterator]();
    const compare = (a: Row, b: Row) =>
      (range.isNewestFirst ? -1 : 1) * (a.timeMs - b.timeMs || byText(a.id, b.id));
    let repeat = await repeatRows.next();
    for await (const row of this.#tables.read(primary, range)) {
      for (; !repeat.done && compare(repeat.value, row) <= 0; repeat = await repeatRows.next()) {
        if (compare(repeat.value, row) < 0) yield repeat.value;
      }
      yield row;
    }
    for (; !repeat.done; repeat = await repeatRows.next()) yield repeat.value;
  }

  #admitToPrimary({ timeMs, id, value, topic, weight }: TieredRow): boolean {
    if (this.#counts.size > topicsMax) this.#counts.clear();
    const addToCounter = (key: string, amount: number): number => {
      const inWindow = `${Math.floor(timeMs / windowMs)} ${key}`;
      const sum = (this.#counts.get(inWindow) ?? 0) + amount;
      this.#counts.set(inWindow, sum);
      return sum;
    };
    if (weight !== "routine") return addToCounter(topic, 1) <= quotas[weight];
    const routineBytes = addToCounter("bytes", 0); // Adding 0 only reads the counter.
    if (routineBytes > routineBytesMax) return false;
    if (addToCounter(topic, 1) > quotas.routine) return false;
    addToCounter("bytes", id.length + value.length);
    return true;
  }
}
