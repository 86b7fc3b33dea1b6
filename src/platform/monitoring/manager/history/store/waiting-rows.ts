import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import { firstPage, type KeyRange, type RowSource } from "./row-source.ts";
import type { TableName } from "./tables.ts";

/** Beyond this, the oldest rows are dropped. */
const bytesMax = 3e6;
/** The approximate memory overhead per row. */
const rowBytes = 300;

/** An in-memory buffer of rows waiting to be written to disk or sent to another manager. */
export class WaitingRows implements RowSource {
  readonly #rows = new Map<string, HistoryRow>();
  #bytes = 0;

  /** Returns false if rows had to be dropped. */
  add(rows: readonly HistoryRow[]): boolean {
    for (const row of rows) {
      if (this.#rows.has(row.table + row.key)) continue;
      this.#rows.set(row.table + row.key, row);
      this.#bytes += row.value.length + rowBytes;
    }
    const fits = this.#bytes <= bytesMax;
    for (const row of this.#rows.values()) {
      if (this.#bytes <= bytesMax) break;
      this.remove([row]);
    }
    return fits;
  }

  all(): HistoryRow[] {
    return [...this.#rows.values()];
  }

  remove(rows: readonly HistoryRow[]): void {
    for (const row of rows) {
      if (this.#rows.delete(row.table + row.key)) this.#bytes -= row.value.length + rowBytes;
    }
  }

  async keys(table: TableName, range: KeyRange): Promise<string[]> {
    const keys = this.all().flatMap((row) => (row.table === table ? [row.key] : []));
    return firstPage(keys, range);
  }

  async get(table: TableName, keys: readonly string[]): Promise<HistoryRow[]> {
    return keys.flatMap((key) => this.#rows.get(table + key) ?? []);
  }
}
