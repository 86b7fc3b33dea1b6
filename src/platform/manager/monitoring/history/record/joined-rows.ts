import { ClusterError, errorMessage } from "../../../../../base/errors.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import { firstPage, type KeyRange, type RowSource } from "./row-source.ts";
import type { TableName } from "./tables.ts";

export interface Sources {
  readonly waiting: RowSource;
  readonly disk: RowSource | undefined;
  readonly peers: () => readonly RowSource[];
  /** Whether other managers may have rows that this one lacks. */
  readonly isBehind: () => boolean;
}

/** Reads this manager's rows, and those of the others while its own are incomplete or unreadable. */
export class JoinedRows implements RowSource {
  readonly #sources: Sources;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  async keys(table: TableName, range: KeyRange): Promise<string[]> {
    const keys = new Set<string>();
    // Asked first, because the copying may end while the disk is read.
    const wasBehind = this.#sources.isBehind();
    const ask = async (source: RowSource): Promise<void> => {
      for (const key of await source.keys(table, range)) keys.add(key);
    };
    await this.#gather(ask, () => wasBehind || this.#sources.isBehind());
    return firstPage(keys, range);
  }

  async get(table: TableName, keys: readonly string[]): Promise<HistoryRow[]> {
    const rows = new Map<string, HistoryRow>();
    const ask = async (source: RowSource): Promise<void> => {
      const missing = keys.filter((key) => !rows.has(key));
      if (missing.length === 0) return;
      for (const row of await source.get(table, missing)) rows.set(row.key, row);
    };
    await this.#gather(ask, () => rows.size < keys.length);
    return keys.flatMap((key) => rows.get(key) ?? []);
  }

  async #gather(
    ask: (source: RowSource) => Promise<void>,
    wantsMore: () => boolean,
  ): Promise<void> {
    const { waiting, disk, peers } = this.#sources;
    await ask(waiting);
    const [own] = await Promise.allSettled([disk && ask(disk)]);
    if (own.status === "fulfilled" && !wantsMore()) return;
    let isAnswered = false;
    for (const peer of peers()) {
      const [answer] = await Promise.allSettled([ask(peer)]);
      isAnswered ||= answer.status === "fulfilled";
    }
    if (own.status === "fulfilled" || isAnswered) return;
    throw new ClusterError(
      "UNAVAILABLE",
      `this manager cannot read its history, and no other manager answers: ${errorMessage(own.reason)}`,
      { cause: own.reason },
    );
  }
}
