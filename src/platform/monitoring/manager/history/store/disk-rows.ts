import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../../../../../base/clock.ts";
import { collectGarbage } from "../../../../../base/collect-garbage.ts";
import type { DiskSpace } from "../../../../../base/disk-space.ts";
import { ClusterError } from "../../../../../base/errors.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import type { HistorySegment } from "../../../../../gen/skep/HistorySegment.ts";
import { DiskQueue } from "./disk-queue.ts";
import { limitsOn, planExpiry } from "./plan-expiry.ts";
import {
  firstPage,
  type KeyRange,
  pageKeys,
  type RowSource,
  segmentStartMs,
} from "./row-source.ts";
import { Segment } from "./segment.ts";
import { makeFolder } from "./segment-files.ts";
import { type TableLimits, type TableName, tableNames } from "./tables.ts";

/** The memory budget for open segments. Above it, the least recently used are closed. */
const openBytesMax = 5e6;
const idleMs = 90_000;
/** Free space reserved for Raft: this many bytes, or this fraction of a small disk. */
const reservedSpace = { bytes: 32e6, share: 0.02 };
/**
 * Force a minor GC after this many bytes. Buffers are mostly off-heap, so V8 would let them pile up. Collecting more
 * often would promote them to the old generation.
 */
const garbageBytesMax = 3e6;

export interface DiskRowsDeps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly diskRoom: (path: string) => Promise<DiskSpace>;
  /** Called when rows turn out to be lost. */
  readonly onLoss: () => void;
}

/**
 * This manager's on-disk copy of the history, with one LevelDB database (a segment) per table and time slice. Methods
 * throw I/O errors, and recover when the disk does.
 */
export class DiskRows implements RowSource {
  readonly #folder: string;
  readonly #deps: DiskRowsDeps;
  readonly #queue: DiskQueue;
  /** Oldest first. */
  #segments: readonly Segment[] = [];
  readonly #reportedAsFull = new WeakSet<Segment>();
  #isListed = false;
  #diskBytes = Number.POSITIVE_INFINITY;
  #garbageBytes = 0;
  #checkCursor = 0;

  constructor(folder: string, deps: DiskRowsDeps) {
    this.#folder = folder;
    this.#deps = deps;
    this.#queue = new DiskQueue(deps.clock);
  }

  limits(table: TableName): TableLimits {
    return limitsOn(table, this.#diskBytes);
  }

  async keys(table: TableName, range: KeyRange): Promise<string[]> {
    const firstMs = segmentStartMs(table, range.after);
    const lastMs = segmentStartMs(table, range.before);
    const segments = (await this.#allSegments()).filter(
      (segment) =>
        segment.table === table && segment.startMs >= firstMs && segment.startMs <= lastMs,
    );
    const page: string[] = [];
    for (const segment of range.isNewestFirst ? segments.reverse() : segments) {
      page.push(
        ...firstPage((await this.#withSegment(segment, () => segment.keys())) ?? [], range),
      );
      if (page.length >= pageKeys) break;
    }
    return page.slice(0, pageKeys);
  }

  async get(table: TableName, keys: readonly string[]): Promise<HistoryRow[]> {
    await this.#allSegments();
    const rows: HistoryRow[] = [];
    for (const [startMs, segmentKeys] of Map.groupBy(keys, (key) => segmentStartMs(table, key))) {
      const segment = this.#find(table, startMs);
      if (segment)
        rows.push(...((await this.#withSegment(segment, () => segment.get(segmentKeys))) ?? []));
    }
    return rows;
  }

  async put(rows: readonly HistoryRow[]): Promise<void> {
    await this.#allSegments();
    const { totalBytes, freeBytes } = await this.#queue.run(() => this.#measureDisk());
    if (freeBytes < Math.min(reservedSpace.bytes, totalBytes * reservedSpace.share)) {
      throw new ClusterError("RESOURCE_EXHAUSTED", "the disk is nearly full");
    }
    for (const table of tableNames) {
      const tableRows = rows.filter((row) => row.table === table);
      for (const [startMs, segmentRows] of Map.groupBy(tableRows, ({ key }) =>
        segmentStartMs(table, key),
      )) {
        await this.#queue.run(() =>
          this.#putInto(this.#getOrCreateSegment(table, startMs), segmentRows),
        );
      }
    }
  }

  /** The first call opens and checks each segment. Those that cannot be opened are left out. */
  async summaries(): Promise<HistorySegment[]> {
    for (const segment of await this.#allSegments()) {
      if (segment.summary !== undefined) continue;
      const load = async (): Promise<void> => {
        await segment.keys();
        await segment.close();
      };
      await this.#withSegment(segment, load).catch((err: unknown) => {
        this.#deps.log.debug({ err }, "a segment of the history cannot be opened");
      });
    }
    return this.#segments.flatMap(({ summary }) => summary ?? []);
  }

  /** Deletes expired segments, closes idle ones, and checks one segment (round-robin) for corruption. */
  async maintain(nowMs: number): Promise<void> {
    const summaries = await this.summaries();
    for (const table of tableNames) {
      const tableSummaries = summaries.filter((summary) => summary.table === table);
      for (const { startMs } of planExpiry(tableSummaries, this.limits(table), nowMs)) {
        await this.#queue.run(async () => {
          const segment = this.#find(table, startMs);
          await segment?.remove();
          this.#segments = this.#segments.filter((candidate) => candidate !== segment);
        });
      }
    }
    const usedSinceMs = this.#deps.clock.monotonic() - idleMs;
    for (const segment of this.#segments) {
      if (segment.isOpen && segment.usedAtMs < usedSinceMs)
        await this.#withSegment(segment, () => segment.close());
    }
    this.#checkCursor += 1;
    const next = this.#segments[this.#checkCursor % this.#segments.length];
    if (next !== undefined) await this.#withSegment(next, () => next.check());
  }

  /** Checks all segments for damage. */
  async check(): Promise<void> {
    for (const segment of await this.#allSegments())
      await this.#withSegment(segment, () => segment.check());
  }

  /** Does not resolve while the disk stalls. */
  async close(): Promise<void> {
    await this.#queue.end();
    for (const segment of this.#segments) await segment.close();
  }

  async #allSegments(): Promise<readonly Segment[]> {
    if (!this.#isListed) await this.#queue.run(() => this.#list());
    return this.#segments;
  }

  async #list(): Promise<void> {
    if (this.#isListed) return;
    await this.#measureDisk();
    for (const table of tableNames) {
      await makeFolder(join(this.#folder, table));
      for (const name of await readdir(join(this.#folder, table))) {
        // A segment's folder is named after its start time in milliseconds.
        if (/^\d{1,14}$/.test(name)) this.#getOrCreateSegment(table, Number(name));
      }
    }
    this.#isListed = true;
  }

  async #measureDisk(): Promise<DiskSpace> {
    const space = await this.#deps.diskRoom(this.#folder).catch(async () => {
      await makeFolder(this.#folder);
      return await this.#deps.diskRoom(this.#folder);
    });
    // Some file systems report no size.
    this.#diskBytes = space.totalBytes || Number.POSITIVE_INFINITY;
    return space;
  }

  /** Undefined if the segment has expired meanwhile. */
  #withSegment<T>(segment: Segment, work: () => Promise<T>): Promise<T | undefined> {
    return this.#queue.run(async () => (this.#segments.includes(segment) ? work() : undefined));
  }

  async #putInto(segment: Segment, rows: readonly HistoryRow[]): Promise<void> {
    const { table, startMs } = segment;
    for (const { value } of rows) this.#countGarbage(value.length);
    const isStored = await segment.put(rows, this.limits(table).bytesMax);
    if (isStored || this.#reportedAsFull.has(segment)) return;
    this.#reportedAsFull.add(segment);
    this.#deps.log.warn({ table, startMs }, "a segment of the history is full, and drops new rows");
  }

  #find(table: TableName, startMs: number): Segment | undefined {
    return this.#segments.find((segment) => segment.table === table && segment.startMs === startMs);
  }

  #getOrCreateSegment(table: TableName, startMs: number): Segment {
    const known = this.#find(table, startMs);
    if (known !== undefined) return known;
    const segment = new Segment(this.#folder, table, startMs, {
      clock: this.#deps.clock,
      freeMemory: (bytes) => this.#freeMemory(bytes),
      onRead: (bytes) => this.#countGarbage(bytes),
      onLoss: (folder) => {
        this.#deps.log.warn({ folder }, "a part of the history was damaged; the rest is kept");
        this.#deps.onLoss();
      },
    });
    this.#segments = [...this.#segments, segment].sort((a, b) => a.startMs - b.startMs);
    return segment;
  }

  /**
   * Keeps the most recently used segments that fit into the memory budget beside `neededBytes`, and closes the rest.
   */
  async #freeMemory(neededBytes: number): Promise<void> {
    const open = this.#segments.filter(({ isOpen }) => isOpen);
    let bytes = neededBytes;
    for (const segment of open.sort((a, b) => b.usedAtMs - a.usedAtMs)) {
      if (bytes + segment.memoryBytes > openBytesMax) await segment.close();
      else bytes += segment.memoryBytes;
    }
  }

  #countGarbage(bytes: number): void {
    this.#garbageBytes += bytes;
    if (this.#garbageBytes < garbageBytesMax) return;
    this.#garbageBytes = 0;
    collectGarbage("young");
  }
}
