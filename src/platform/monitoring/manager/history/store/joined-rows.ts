import { ClusterError, errorMessage } from "../../../../../base/errors.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import { firstPage, type KeyRange, type RowSource } from "./row-source.ts";
import type { TableName } from "./tables.ts";

export interface Sources {
  /** The rows in memory that are not on the disk yet. */
  readonly waiting: RowSource;
  readonly disk: RowSource | undefined;
  readonly peers: () => readonly RowSource[];
  /** Whether other managers may have rows that this one lacks. */
  readonly isBehind: () => boolean;
}

/** Reads local rows, and also queries the other managers while the local copy is incomplete or unreadable. */
export class JoinedRows implements RowSource {
  readonly #sources: Sources;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  async keys(table: TableName, range: KeyRange): Promise<string[]> {
    const keys = new Set<string>();
    // Check before reading, because the sync may finish during the disk read.
    const wasBehind = this.#sources.isBehind();
    const readFrom = async (source: RowSource): Promise<void> => {
      for (const key of await source.keys(table, range)) keys.add(key);
    };
    await this.#gather(readFrom, () => wasBehind || this.#sources.isBehind());
    return firstPage(keys, range);
  }

  async get(table: TableName, keys: readonly string[]): Promise<HistoryRow[]> {
    const rows = new Map<string, HistoryRow>();
    const readFrom = async (source: RowSource): Promise<void> => {
      const missing = keys.filter((key) => !rows.has(key));
      if (missing.length === 0) return;
      for (const row of await source.get(table, missing)) rows.set(row.key, row);
    };
    await this.#gather(readFrom, () => rows.size < keys.length);
    return keys.flatMap((key) => rows.get(key) ?? []);
  }

  async #gather(
    readFrom: (source: RowSource) => Promise<void>,
    wantsMore: () => boolean,
  ): Promise<void> {
    const { waiting, disk, peers } = this.#sources;
    await readFrom(waiting);
    const [local] = await Promise.allSettled([disk && readFrom(disk)]);
    if (local.status === "fulfilled" && !wantsMore()) return;
    let isAnswered = false;
    for (const peer of peers()) {
      const [remote] = await Promise.allSettled([readFrom(peer)]);
      isAnswered ||= remote.status === "fulfilled";
    }
    if (local.status === "fulfilled" || isAnswered) return;
    throw new ClusterError(
      "UNAVAILABLE",
      `this manager cannot read its history, and no other manager answers: ${errorMessage(local.reason)}`,
      { cause: local.reason },
    );
  }
}
