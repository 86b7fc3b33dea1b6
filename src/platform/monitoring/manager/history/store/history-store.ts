import { CoalescedRun } from "../../../../../base/async/coalesced-run.ts";
import { withDeadline } from "../../../../../base/async/deadline.ts";
import { KeyedMutex } from "../../../../../base/async/keyed-mutex.ts";
import { retry } from "../../../../../base/async/retry.ts";
import type { Timer } from "../../../../../base/clock.ts";
import { readDiskSpace } from "../../../../../base/disk-space.ts";
import { ClusterError } from "../../../../../base/errors.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { HistoryHandlers } from "../../../../../gen/skep/History.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import type { ServiceHandlers } from "../../../../../rpc/api.ts";
import { copyRows } from "./copy-rows.ts";
import { DiskRows } from "./disk-rows.ts";
import { JoinedRows } from "./joined-rows.ts";
import { PeerRows, type PeerRowsDeps } from "./peer-rows.ts";
import { decodeKey, encodeKey, isKey, keyPages, rowBatches } from "./row-source.ts";
import {
  type HistoryTables,
  isTableName,
  type Row,
  type RowKey,
  type TableName,
  type TimeRange,
} from "./tables.ts";
import { WaitingRows } from "./waiting-rows.ts";

/**
 * The interval between maintenance rounds. Backs off from `min` while syncing is incomplete, and is `max` otherwise.
 */
const intervalMs = { min: 1_000, max: 60_000 };
/** How often to try copying rows from a departing manager. */
const inheritAttemptsMax = 3;
const stopMs = 1_000;
/** The maximum number of queued long reads. */
const readersMax = 100;

export const historyRoles = {
  PushRows: "manager",
  ListSegments: "manager",
  ListRowKeys: "manager",
  GetRows: "manager",
} as const;

export interface HistoryStoreDeps extends PeerRowsDeps {
  /** The "host:port" of each other manager. */
  readonly peers: () => readonly string[];
  /** See `HistoryTables.now`. */
  readonly now: () => number;
  readonly diskRoom?: typeof readDiskSpace;
  readonly log: Logger;
}

/**
 * This manager's replica of the metrics and event history, which is replicated outside Raft. It stores rows, pushes
 * them to the other managers, and pulls any that it has missed.
 */
export class HistoryStore implements HistoryTables {
  readonly #deps: HistoryStoreDeps;
  readonly #unsavedRows = new WaitingRows();
  readonly #disk: DiskRows | undefined;
  readonly #rows: JoinedRows;
  readonly #saving = new CoalescedRun(() => this.#save());
  readonly #maintenance = new CoalescedRun(() => this.#maintain());
  #knownPeers = new Map<string, PeerRows>();
  /**
   * `seen` is incremented whenever rows are known to be missing. `repaired` is its value at the last successful sync. A
   * manager starts out behind, since it may have missed rows while it was down.
   */
  readonly #misses = { seen: 1, repaired: 0 };
  readonly #readLock = new KeyedMutex();
  readonly #copying = new KeyedMutex();
  #readers = 0;
  #revision = 0;
  /** Whether rows were lost to disk damage since the last maintenance round. */
  #hasLoss = false;
  #isDiskFailing = false;
  #isRunning = false;
  #intervalMs = intervalMs.min;
  #timer: Timer | undefined;

  /** Without a folder, only the latest rows are kept, in memory. */
  constructor(folder: string | undefined, deps: HistoryStoreDeps) {
    this.#deps = deps;
    const onLoss = (): void => {
      this.#hasLoss = true;
      this.#revision += 1;
      this.#markBehind();
    };
    this.#disk =
      folder === undefined
        ? undefined
        : new DiskRows(folder, { diskRoom: readDiskSpace, ...deps, onLoss });
    this.#rows = new JoinedRows({
      waiting: this.#unsavedRows,
      disk: this.#disk,
      peers: () => this.#peers(),
      isBehind: () => this.#misses.repaired < this.#misses.seen,
    });
  }

  /** Incremented whenever past rows arrive late or are lost. */
  get revision(): number {
    return this.#revision;
  }

  /** Starts background maintenance without waiting for the disk. */
  start(): void {
    this.#isRunning = true;
    void this.maintain();
  }

  /** Waits only briefly for a stalled disk or another manager. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#timer?.cancel();
    const { clock, log } = this.#deps;
    const withStopTimeout = (work: Promise<void>) =>
      withDeadline(clock, stopMs, "closing the history", work).catch((err: unknown) => {
        log.debug({ err }, "the history was not closed in time");
      });
    await withStopTimeout(this.flush());
    if (this.#disk !== undefined) await withStopTimeout(this.#disk.close());
  }

  now(): number {
    return Math.floor(this.#deps.now());
  }

  write(table: TableName, rows: readonly Row[]): void {
    const stored = rows.map((row) => ({ table, key: encodeKey(row), value: row.value }));
    this.#accept(stored);
    for (const peer of this.#peers()) peer.push(stored);
  }

  async *read(table: TableName, range: TimeRange): AsyncGenerator<Row> {
    for await (const page of keyPages(this.#rows, table, range)) yield* this.#get(table, page);
  }

  /** The keys of a range, without the cost of reading their rows. */
  async keys(table: TableName, range: TimeRange): Promise<RowKey[]> {
    const keys: RowKey[] = [];
    for await (const page of keyPages(this.#rows, table, range)) keys.push(...page.map(decodeKey));
    return keys;
  }

  /** Leaves out the rows that no longer exist. */
  get(table: TableName, keys: readonly RowKey[]): AsyncIterable<Row> {
    return this.#get(table, keys.map(encodeKey));
  }

  /** Serializes long reads. Run concurrently, they would use more memory and evict each other's open segments. */
  async inTurn<T>(read: () => Promise<T>): Promise<T> {
    if (this.#readers >= readersMax) {
      throw new ClusterError("UNAVAILABLE", "too many requests wait for the history; try again");
    }
    this.#readers += 1;
    try {
      return await this.#readLock.run("", read);
    } finally {
      this.#readers -= 1;
    }
  }

  /** Resolves when all written rows have been saved and pushed, successfully or not. */
  async flush(): Promise<void> {
    await Promise.all([this.#saving.idle(), ...this.#peers().map((peer) => peer.flush())]);
  }

  /** Runs a round of expiry, repair and syncing now. Never rejects. */
  async maintain(): Promise<void> {
    await this.#maintenance.request();
  }

  /** Best-effort copy of missing rows from a manager that is about to leave. Never rejects. */
  async inherit(address: string): Promise<void> {
    const peer = this.#peers().find((rows) => rows.address === address);
    const disk = this.#disk;
    if (peer === undefined || disk === undefined) return;
    await retry(() => this.#copyFrom(peer, disk), {
      attemptsMax: inheritAttemptsMax,
      onRetry: (err) => this.#logFailure(err),
    }).catch((err: unknown) => {
      this.#logFailure(err);
      this.#deps.log.info({ address }, "no history could be copied from a manager that leaves");
    });
  }

  /** RPC handlers for other managers. They serve local rows only, and ignore tables from newer versions. */
  handlers(): ServiceHandlers<HistoryHandlers> {
    const disk = this.#disk;
    const local = new JoinedRows({
      waiting: this.#unsavedRows,
      disk,
      peers: () => [],
      isBehind: () => false,
    });
    return {
      pushRows: async ({ rows, hasMissed }) => {
        this.#accept(rows);
        if (hasMissed) this.#markBehind();
        return {};
      },
      listSegments: async () => ({ segments: (await disk?.summaries()) ?? [] }),
      listRowKeys: async ({ table, ...range }) => ({
        keys: isTableName(table) ? await local.keys(table, range) : [],
      }),
      getRows: async ({ table, keys }) => ({
        rows: isTableName(table) ? await local.get(table, keys) : [],
      }),
    };
  }

  async *#get(table: TableName, keys: readonly string[]): AsyncGenerator<Row> {
    for await (const rows of rowBatches(this.#rows, table, keys)) {
      for (const { key, value } of rows) yield { ...decodeKey(key), value };
    }
  }

  #peers(): PeerRows[] {
    const peerAt = (address: string) =>
      this.#knownPeers.get(address) ?? new PeerRows(address, this.#deps);
    this.#knownPeers = new Map(this.#deps.peers().map((address) => [address, peerAt(address)]));
    return [...this.#knownPeers.values()];
  }

  #accept(rows: readonly HistoryRow[]): void {
    const allFit = this.#unsavedRows.add(rows.filter(({ key }) => isKey(key)));
    if (!allFit) this.#misses.seen += 1;
    void this.#saving.request();
  }

  #markBehind(): void {
    this.#misses.seen += 1;
    this.#intervalMs = intervalMs.min;
    if (this.#isRunning) void this.maintain();
  }

  async #save(): Promise<void> {
    const rows = this.#unsavedRows.all();
    if (this.#disk === undefined || rows.length === 0) return;
    const { log } = this.#deps;
    try {
      await this.#disk.put(rows);
      this.#unsavedRows.remove(rows);
      if (this.#isDiskFailing) log.info({}, "the history is written to the disk again");
      this.#isDiskFailing = false;
    } catch (err) {
      if (!this.#isDiskFailing && this.#isRunning)
        log.warn({ err }, "the history cannot be written to the disk");
      this.#isDiskFailing = true;
    }
  }

  async #maintain(): Promise<void> {
    const disk = this.#disk;
    if (disk === undefined) return;
    this.#timer?.cancel();
    const { seen } = this.#misses;
    if (this.#hasLoss) {
      this.#hasLoss = false;
      // Forget what was already copied from each peer, so that the lost rows are fetched again.
      for (const peer of this.#peers()) peer.copied.clear();
      await this.#succeeds(disk.check());
    }
    await this.#succeeds(disk.maintain(this.now()));
    await this.#saving.request();
    const results: boolean[] = [];
    for (const peer of this.#peers()) {
      results.push(await this.#succeeds(this.#copyFrom(peer, disk)));
    }
    if (results.includes(true)) this.#misses.repaired = seen;
    // Having no peers does not count as synced, because a new manager may not know the others yet.
    const isSyncedWithAll = results.length > 0 && !results.includes(false);
    if (isSyncedWithAll) this.#intervalMs = intervalMs.max;
    if (!this.#isRunning) return;
    this.#timer = this.#deps.clock.setTimer(this.#intervalMs, () => void this.maintain());
    this.#intervalMs = Math.min(2 * this.#intervalMs, intervalMs.max);
  }

  async #copyFrom(peer: PeerRows, disk: DiskRows): Promise<void> {
    const onCopied = (): void => {
      this.#revision += 1;
    };
    await this.#copying.run(peer.address, () => copyRows(peer, disk, this.now(), onCopied));
  }

  async #succeeds(work: Promise<void>): Promise<boolean> {
    try {
      await work;
      return true;
    } catch (err) {
      this.#logFailure(err);
      return false;
    }
  }

  #logFailure(err: unknown): void {
    this.#deps.log.debug({ err }, "a history maintenance step failed");
  }
}
