import { byText, groupBy } from "../../../../base/lists.ts";
import type {
  HistoryTables,
  Row,
  TableName,
  TimeRange,
} from "../../monitoring/history/record/tables.ts";

const windowMs = 6 * 3_600_000;
/** In one window, so many rows of a topic go to the lasting table. */
const allowances = { always: Infinity, notable: 30, routine: 3 };
/** The same for the routine rows of all topics together. */
const routineBytesMax = 40_000;
/** Beyond this, the counting begins anew. */
const topicsMax = 2_000;

export interface Item extends Row {
  /** Rows that say much the same have one topic. */
  readonly topic: string;
  readonly weight: keyof typeof allowances;
}

/**
 * Two tables that read like one. A full table loses its oldest days, so what keeps repeating goes to the second, where
 * it can only push out other repetitions. Managers may sort a row differently, and it is still read once.
 */
export class Shelf {
  readonly #tables: HistoryTables;
  readonly #names: readonly [lasting: TableName, repeats: TableName];
  readonly #counts = new Map<string, number>();

  constructor(tables: HistoryTables, name: "journal" | "events") {
    this.#tables = tables;
    this.#names = [name, `${name}-repeats`];
  }

  write(items: readonly Item[]): void {
    const places = groupBy(items, (item) => this.#names[this.#lasts(item) ? 0 : 1]);
    for (const [name, rows] of places) this.#tables.write(name, rows);
  }

  async *read(range: TimeRange): AsyncGenerator<Row> {
    const [lasting, repeats] = this.#names;
    const others = this.#tables.read(repeats, range)[Symbol.asyncIterator]();
    const order = (a: Row, b: Row) =>
      (range.isNewestFirst ? -1 : 1) * (a.timeMs - b.timeMs || byText(a.id, b.id));
    let other = await others.next();
    for await (const row of this.#tables.read(lasting, range)) {
      for (; !other.done && order(other.value, row) <= 0; other = await others.next()) {
        if (order(other.value, row) < 0) yield other.value;
      }
      yield row;
    }
    for (; !other.done; other = await others.next()) yield other.value;
  }

  #lasts({ timeMs, id, value, topic, weight }: Item): boolean {
    if (this.#counts.size > topicsMax) this.#counts.clear();
    const add = (key: string, amount: number): number => {
      const inWindow = `${Math.floor(timeMs / windowMs)} ${key}`;
      const sum = (this.#counts.get(inWindow) ?? 0) + amount;
      this.#counts.set(inWindow, sum);
      return sum;
    };
    if (weight !== "routine") return add(topic, 1) <= allowances[weight];
    if (add("bytes", 0) > routineBytesMax || add(topic, 1) > allowances.routine) return false;
    add("bytes", id.length + value.length);
    return true;
  }
}
