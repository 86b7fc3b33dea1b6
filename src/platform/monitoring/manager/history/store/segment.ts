import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { Clock } from "../../../../../base/clock.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import type { HistorySegment } from "../../../../../gen/skep/HistorySegment.ts";
import { decodeKey, isKey } from "./row-source.ts";
import { type Database, SegmentFiles } from "./segment-files.ts";
import { segmentRowsMax, type TableName } from "./tables.ts";

/** A closed segment caches its keys if it has at most this many. */
const rememberedKeysMax = 150;
/** How long an integrity check of the files stays valid. Longer for writes, which rarely read the files. */
const checkTtlMs = { read: 200, write: 30_000 };
/** The approximate heap size of a key. */
const keyBytes = 100;
/** The approximate memory overhead of an open database. */
const databaseBytes = 32 * 1024;

export interface SegmentDeps {
  readonly clock: Clock;
  /** Called before a database is opened, with the memory that it may need. */
  readonly freeMemory: (bytes: number) => Promise<void>;
  readonly onRead: (bytes: number) => void;
  /** Called when rows turn out to be lost. */
  readonly onLoss: (folder: string) => void;
}

/** The rows of one table in one span of time: a database that is opened on demand. Calls must not overlap. */
export class Segment {
  readonly table: TableName;
  readonly startMs: number;
  /** By the monotonic clock. */
  usedAtMs = 0;
  readonly #folder: string;
  readonly #files: SegmentFiles;
  readonly #deps: SegmentDeps;
  #db: Database | undefined;
  #keys: Set<string> | undefined;
  #stats: ReturnType<typeof emptyStats> | undefined;
  #bytes = 0;
  #checkedAtMs = 0;

  constructor(root: string, table: TableName, startMs: number, deps: SegmentDeps) {
    this.table = table;
    this.startMs = startMs;
    this.#folder = join(root, table, String(startMs));
    this.#files = new SegmentFiles(this.#folder, deps.onRead);
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#db !== undefined;
  }

  /** The estimated memory use while the segment is open. */
  get memoryBytes(): number {
    return this.#bytes + (this.#stats?.count ?? 0) * keyBytes + databaseBytes;
  }

  /** Undefined until the segment has been opened once. */
  get summary(): HistorySegment | undefined {
    if (this.#stats === undefined) return undefined;
    const { firstMs, lastMs, digest } = this.#stats;
    const recordedMs = Math.max(0, lastMs - firstMs);
    return { table: this.table, startMs: this.startMs, recordedMs, bytes: this.#bytes, digest };
  }

  async keys(): Promise<ReadonlySet<string>> {
    if (this.#keys === undefined) await this.#withDatabase(checkTtlMs.read, async () => {}); // Opening loads the keys.
    return this.#keys ?? new Set();
  }

  async get(keys: string[]): Promise<HistoryRow[]> {
    const values = await this.#withDatabase(checkTtlMs.read, (db) => db.getMany(keys));
    return keys.flatMap((key, index) => {
      const value = values[index];
      this.#deps.onRead(value?.length ?? 0);
      return value === undefined ? [] : [{ table: this.table, key, value }];
    });
  }

  /** Adds rows, ignoring existing keys. Returns false if the segment is full. */
  async put(rows: readonly HistoryRow[], bytesMax: number): Promise<boolean> {
    return await this.#withDatabase(checkTtlMs.write, async (db) => {
      if (this.#bytes >= bytesMax || (this.#keys?.size ?? 0) >= segmentRowsMax) return false;
      const added = rows.filter(({ key }) => !this.#keys?.has(key));
      await db.batch(added.map(({ key, value }) => ({ type: "put", key, value })));
      for (const { key, value } of added) {
        this.#recordKey(key);
        this.#bytes += key.length + value.length;
      }
      return true;
    });
  }

  /** Repairs the files if they have been damaged or deleted. */
  async check(): Promise<void> {
    if (!(await this.#files.looksIntact())) await this.#withDatabase(0, async () => {});
  }

  async close(): Promise<void> {
    const db = this.#db;
    this.#db = undefined;
    if ((this.#keys?.size ?? 0) > rememberedKeysMax) this.#keys = undefined;
    await db?.close();
  }

  async remove(): Promise<void> {
    await this.close();
    await this.#files.remove();
  }

  /**
   * Runs `work` on the open database. Checks the files first if the last check is older than `ttlMs`, and repairs any
   * damage by reopening.
   */
  async #withDatabase<T>(ttlMs: number, work: (db: Database) => Promise<T>): Promise<T> {
    this.usedAtMs = this.#deps.clock.monotonic();
    try {
      if (this.isOpen && this.usedAtMs - this.#checkedAtMs >= ttlMs) {
        this.#checkedAtMs = this.usedAtMs;
        if (!(await this.#files.looksIntact())) await this.close();
      }
      return await work(this.#db ?? (await this.#open()));
    } catch (error) {
      // After a failed write, LevelDB refuses or loses later ones until it is opened again.
      await this.close();
      throw error;
    }
  }

  async #open(): Promise<Database> {
    await this.#deps.freeMemory(this.memoryBytes);
    const { db, bytes, wasDamaged } = await this.#files.open();
    this.#db = db;
    this.#bytes = bytes;
    this.#checkedAtMs = this.#deps.clock.monotonic();
    const keys = (await db.keys().all()).filter(isKey);
    if (wasDamaged || keys.length < (this.#stats?.count ?? 0)) this.#deps.onLoss(this.#folder);
    this.#keys = new Set();
    this.#stats = emptyStats();
    for (const key of keys) this.#recordKey(key);
    await this.#files.mergeSmallTables(db, bytes);
    return db;
  }

  #recordKey(key: string): void {
    const stats = this.#stats;
    if (stats === undefined || this.#keys === undefined || this.#keys.has(key)) return;
    this.#keys.add(key);
    const { timeMs } = decodeKey(key);
    stats.count += 1;
    // A 32-bit sum, so that the digest does not depend on the order of the keys.
    stats.digest = (stats.digest + crc32(key)) >>> 0;
    stats.firstMs = Math.min(stats.firstMs, timeMs);
    stats.lastMs = Math.max(stats.lastMs, timeMs);
  }
}

function emptyStats() {
  return { count: 0, digest: 0, firstMs: Number.POSITIVE_INFINITY, lastMs: 0 };
}
