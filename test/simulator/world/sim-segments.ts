import { constants } from "node:fs";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import { catchUp } from "../../../src/raft/storage/catch-up.ts";
import type { Cipher } from "../../../src/raft/storage/cipher.ts";
import { batchKey, decodeHardState, hardStateKey } from "../../../src/raft/storage/codec.ts";
import { LevelLog } from "../../../src/raft/storage/level-log.ts";
import { type LogRecords, readLog } from "../../../src/raft/storage/log-reader.ts";
import type { LoadedLog, LogWrite } from "../../../src/raft/storage/raft-storage.ts";
import type { SegmentFiles } from "../../../src/raft/storage/segment-files.ts";
import type { Operation } from "../../../src/raft/storage/segment-record.ts";
import { WriteAhead, type WriteAheadDatabase } from "../../../src/raft/storage/write-ahead.ts";

/** One write to a log. */
export type LogChange = LogWrite | { readonly compactTo: number };

/** What a crash leaves of the pending write. */
export type CrashOutcome = "nothing" | "all" | "torn";

const folder = "/log";
/** Segments are small, so that they are reused often and contain older records behind the newest. */
const segmentBytes = 16 * 1024;
const sectorBytes = 512;
/** Batches are small, so that a crash can happen between two batches of the same write. */
const batchMax = 3;
/** A write that is not complete after this number of steps waits for the database. */
const patienceSteps = 200;

/**
 * The real log (`LevelLog`, `WriteAhead` and segments) on files in memory, which a power loss can tear. It takes no
 * simulated time.
 */
export class SimSegments {
  readonly #random: Random;
  readonly #files: TornFiles;
  readonly #database = new MemoryDatabase();
  #log: Promise<LevelLog>;
  /** The high-water mark in the file beside the log. */
  #highWater = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#files = new TornFiles(random);
    this.#log = this.#open();
  }

  /** The database completes a batch some writes later, at the latest when the log waits for it. */
  async write(change: LogChange): Promise<void> {
    const log = await this.#log;
    let isDone = false;
    const done = (
      "compactTo" in change ? log.compact(change.compactTo) : log.write(change)
    ).finally(() => {
      isDone = true;
    });
    for (let step = 0; !isDone; step += 1) {
      if (this.#files.isTorn) return await new Promise<never>(() => {});
      if (step >= patienceSteps) this.#database.proceed();
      await Promise.resolve();
    }
    await done;
    if (this.#random.float() < 0.5) this.#database.proceed();
  }

  /**
   * Ends the process during the pending write, if there is one, and returns the log that the next process finds. Throws
   * DATA_LOSS as `LevelLog.open` does.
   */
  async crash(change: LogChange | undefined, outcome: CrashOutcome): Promise<LoadedLog> {
    await this.#log;
    if (change !== undefined && outcome === "all") await this.write(change);
    if (change !== undefined && outcome === "torn") {
      await new Promise<void>((resolve, reject) => {
        this.#files.onTorn = resolve;
        // A torn write never completes, and may leave nothing at all.
        this.write(change).then(resolve, reject);
      });
      this.#files.onTorn = undefined;
      this.#files.isTorn = false;
    }
    this.#database.powerLost(this.#random.float() < 0.5);
    this.#log = this.#open();
    return (await this.#log).load();
  }

  /** Opens the log as `openLog` does, without the migration of older formats. */
  async #open(): Promise<LevelLog> {
    const database = this.#database;
    const state = await database.get(hardStateKey);
    const sequence = state === undefined ? 0 : decodeHardState(state, noCipher).sequence;
    const batches = this.#random.float() < 0.3 ? randomInteger(this.#random, 0, 3) : undefined;
    const recovering = database.recovering(batches);
    try {
      await catchUp(folder, recovering, sequence, this.#files, batchMax);
    } catch (error) {
      if (!(error instanceof PowerLoss)) throw error;
      return await this.#open();
    }
    const options = { highWater: this.#highWater, cipher: noCipher, mayBePlain: false };
    const contents = await readLog(database, options);
    database.clearBefore(batchKey(contents.batches[0] ?? contents.meta.truncatedIndex + 1));
    const db = await WriteAhead.open(folder, database, {
      ...{ segmentBytes, batchMax },
      files: this.#files,
    });
    const set = (written: number): void => {
      // The file is not synced, so a power loss may leave an older one.
      if (this.#random.float() < 0.9) this.#highWater = written;
    };
    return new LevelLog({ db, mark: { set, close: async () => {} }, contents }, noCipher);
  }
}

/** Encryption has tests of its own, so this cipher changes nothing. */
const noCipher: Cipher = {
  encrypt: (plain) => asBuffer(plain),
  open: (encrypted) => asBuffer(encrypted),
  isCurrent: () => true,
};

function asBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

/** Segments whose completed writes are durable. A torn write never completes. */
class TornFiles implements SegmentFiles {
  /** If set, the next durable write is torn, and this function is called. */
  onTorn: (() => void) | undefined;
  /** Whether a write was torn. */
  isTorn = false;
  readonly #files = new Map<string, Buffer>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  async open(path: string, flags: number): ReturnType<SegmentFiles["open"]> {
    if ((flags & constants.O_TRUNC) !== 0) this.#files.set(path, Buffer.alloc(0));
    const isDurable = (flags & constants.O_DSYNC) === constants.O_DSYNC;
    return {
      write: async (bytes, position) => {
        const { onTorn } = this;
        if (!isDurable || onTorn === undefined) {
          this.#put(path, bytes, position);
          return 0; // milliseconds
        }
        this.#tear(path, bytes, position);
        this.isTorn = true;
        onTorn();
        return await new Promise<never>(() => {});
      },
      sync: async () => {},
      truncate: async (length) => {
        this.#files.set(path, Buffer.from(this.#bytesOf(path).subarray(0, length)));
      },
      close: async () => {},
    };
  }

  async read(path: string): Promise<Buffer | undefined> {
    return this.#files.get(path);
  }

  async syncFolder(): Promise<void> {}

  /**
   * Writes whole sectors in any order. Alternatively it writes all bytes up to some position in order, as a network or
   * a copying file system may do.
   */
  #tear(path: string, bytes: Buffer, position: number): void {
    if (this.#random.float() < 0.5) {
      this.#put(path, bytes.subarray(0, randomInteger(this.#random, 0, bytes.length)), position);
      return;
    }
    for (let from = 0; from < bytes.length;) {
      const to = Math.min(bytes.length, from + sectorBytes - ((position + from) % sectorBytes));
      if (this.#random.float() < 0.5) this.#put(path, bytes.subarray(from, to), position + from);
      from = to;
    }
  }

  #put(path: string, bytes: Buffer, position: number): void {
    let file = this.#bytesOf(path);
    if (file.length < position + bytes.length) {
      file = Buffer.concat([file, Buffer.alloc(position + bytes.length - file.length)]);
      this.#files.set(path, file);
    }
    file.set(bytes, position);
  }

  #bytesOf(path: string): Buffer {
    return this.#files.get(path) ?? Buffer.alloc(0);
  }
}

/** The power failed while the log was opened. */
class PowerLoss extends Error {}

/** Completes atomic, durable batches like LevelDB with `sync`, each on request. */
class MemoryDatabase implements WriteAheadDatabase, LogRecords {
  readonly #records = new Map<string, Buffer>();
  #waiting: { readonly operations: readonly Operation[]; readonly resolve: () => void }[] = [];

  batch(operations: readonly Operation[]): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ operations, resolve });
    });
  }

  /** Completes the oldest pending batch. */
  proceed(): void {
    const next = this.#waiting.shift();
    if (next === undefined) return;
    this.#put(next.operations);
    next.resolve();
  }

  /** Drops all pending batches. The oldest may have been completed before. */
  powerLost(isOldestDone: boolean): void {
    const [oldest] = this.#waiting;
    this.#waiting = [];
    if (oldest !== undefined && isOldestDone) this.#put(oldest.operations);
  }

  /** Completes each batch immediately, until the power fails after the given number of batches. */
  recovering(batchesLeft = Number.POSITIVE_INFINITY): Pick<WriteAheadDatabase, "batch"> {
    let left = batchesLeft;
    return {
      batch: async (operations) => {
        if (left === 0) throw new PowerLoss();
        left -= 1;
        this.#put(operations);
      },
    };
  }

  #put(operations: readonly Operation[]): void {
    for (const operation of operations) {
      const name = operation.key.toString("latin1");
      if (operation.type === "put") this.#records.set(name, Buffer.from(operation.value));
      else this.#records.delete(name);
    }
  }

  async close(): Promise<void> {}

  async get(key: Buffer): Promise<Buffer | undefined> {
    return this.#records.get(key.toString("latin1"));
  }

  keys(range: Parameters<LogRecords["keys"]>[0]): ReturnType<LogRecords["keys"]> {
    const found = this.#between(range).map(([key]) => key);
    if (range.reverse) found.reverse();
    return { all: async () => found.slice(0, range.limit) };
  }

  iterator(range: Parameters<LogRecords["iterator"]>[0]): ReturnType<LogRecords["iterator"]> {
    const rest = this.#between(range);
    return { nextv: async (size) => rest.splice(0, size), close: async () => {} };
  }

  clearBefore(key: Buffer): void {
    for (const [old] of this.#between({ gte: batchKey(0), lte: key })) {
      if (Buffer.compare(old, key) < 0) this.#records.delete(old.toString("latin1"));
    }
  }

  #between({ gte, lte }: { readonly gte: Buffer; readonly lte: Buffer }): [Buffer, Buffer][] {
    return [...this.#records]
      .map(([name, value]): [Buffer, Buffer] => [Buffer.from(name, "latin1"), value])
      .filter(([key]) => Buffer.compare(key, gte) >= 0 && Buffer.compare(key, lte) <= 0)
      .sort(([a], [b]) => Buffer.compare(a, b));
  }
}
