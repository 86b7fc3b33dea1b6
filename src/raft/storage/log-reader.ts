import type { Level } from "level";
import type { Entry, HardState } from "../core/types.ts";
import type { Cipher } from "./cipher.ts";
import {
  batchKey,
  damaged,
  decodeBatch,
  decodeHardState,
  decodeMeta,
  hardStateKey,
  indexOfKey,
  isCurrent,
  isPlain,
  type LogMeta,
  metaKey,
  type StateRecord,
} from "./codec.ts";
import {
  decodePlainEntry,
  decodePlainHardState,
  decodePlainMeta,
  plainEntryKey,
} from "./codec-v1.ts";

/** The database of a raft log. */
export type LogDatabase = Level<Buffer, Buffer>;

/** The database methods that reading needs. Keys and records are returned in order. */
export interface LogRecords {
  get(key: Buffer): Promise<Buffer | undefined>;
  keys(range: {
    readonly gte: Buffer;
    readonly lte: Buffer;
    readonly reverse: boolean;
    readonly limit: number;
  }): { all(): Promise<Buffer[]> };
  iterator(range: { readonly gte: Buffer; readonly lte: Buffer }): {
    /** Returns at most `size` records; none at the end. */
    nextv(size: number): Promise<[Buffer, Buffer][]>;
    close(): Promise<void>;
  };
}

/** The content of a log's database. */
export interface LogContents {
  readonly meta: LogMeta;
  readonly hardState: HardState;
  /** The number of the last write. */
  readonly sequence: number;
  readonly entries: Entry[];
  /** The checksum of the log up to each entry. */
  readonly chains: number[];
  /** The index in each record's key, ascending. Records are batches, or single entries of format 1. */
  readonly batches: number[];
  /** Whether some records are plain or encrypted with an older key. */
  readonly isOld: boolean;
}

const readChunk = 1_000;
const start: LogMeta = { truncatedIndex: 0, truncatedTerm: 0, chain: 0 };

/**
 * Reads the whole log and verifies it: each record must be encrypted and continue the one before, and the log must end
 * where the last write ended. Throws DATA_LOSS when something is missing or altered.
 */
export async function readLog(
  db: LogRecords,
  options: { readonly highWater: number; readonly cipher: Cipher; readonly mayBePlain: boolean },
): Promise<LogContents> {
  const { highWater, cipher } = options;
  const stateValue = await db.get(hardStateKey);
  const metaValue = await db.get(metaKey);
  if (stateValue === undefined && (highWater > 0 || metaValue !== undefined)) {
    throw damaged("its hard state is missing");
  }
  const state: StateRecord =
    stateValue === undefined
      ? { hardState: { term: 0, vote: 0, commit: 0 }, sequence: 0 }
      : readState(stateValue, options);
  if (state.sequence < highWater) {
    throw damaged(`it ends at write ${state.sequence}, but write ${highWater} was acknowledged`);
  }
  const meta = metaValue === undefined ? start : readMeta(metaValue, options);
  const reading = new Reading(meta);
  let isOld = [stateValue, metaValue].some(
    (value) => value !== undefined && !isCurrent(value, cipher),
  );
  // Start at the first record that is needed. Deleted records before it would slow down the iteration.
  const firstKey = await firstBatchKey(db, meta.truncatedIndex + 1);
  for await (const [key, value] of records(db, firstKey, lastBatchKey)) {
    reading.batch(indexOfKey(key), decodeBatch(indexOfKey(key), value, cipher));
    isOld ||= !isCurrent(value, cipher);
  }
  if (options.mayBePlain) {
    for await (const [key, value] of records(db, plainEntryKey(reading.next), lastPlainKey)) {
      reading.plainEntry(indexOfKey(key), value);
      isOld = true;
    }
  }
  const { entries, chains, batches } = reading;
  checkEnd(state, reading);
  return { meta, ...state, entries, chains, batches, isOld };
}

/** Assembles the log from its records. */
class Reading {
  readonly #meta: LogMeta;
  readonly entries: Entry[] = [];
  readonly chains: number[] = [];
  readonly batches: number[] = [];

  constructor(meta: LogMeta) {
    this.#meta = meta;
  }

  /** The index of the entry that must come next. */
  get next(): number {
    return this.#meta.truncatedIndex + this.entries.length + 1;
  }

  get lastChain(): number {
    return this.chains.at(-1) ?? this.#meta.chain;
  }

  /** Adds a record, which replaces everything from its first entry on. Entries that are compacted are ignored. */
  batch(first: number, read: { entries: Entry[]; chain: number; chains: number[] }): void {
    const { truncatedIndex, chain } = this.#meta;
    if (first > this.next) throw damaged(`entry ${this.next} is missing before entry ${first}`);
    const behind = truncatedIndex + 1 - first;
    if (behind > 0) {
      const before = read.chains[behind - 1];
      if (before === undefined) return; // The whole record is compacted.
      if (before !== chain)
        throw damaged(`entry ${truncatedIndex} does not match the start of the log`);
    } else {
      const keep = first - truncatedIndex - 1;
      if (read.chain !== (this.chains[keep - 1] ?? chain)) {
        throw damaged(`entry ${first} does not match the entry before it`);
      }
      this.entries.length = keep;
      this.chains.length = keep;
    }
    const skip = Math.max(0, behind);
    for (const entry of read.entries.slice(skip)) this.entries.push(entry);
    for (const value of read.chains.slice(skip)) this.chains.push(value);
    this.batches.push(first);
  }

  plainEntry(index: number, value: Buffer): void {
    if (index !== this.next) throw damaged(`entry ${this.next} is missing before entry ${index}`);
    const { entry, chain } = decodePlainEntry(index, value, this.lastChain);
    this.entries.push(entry);
    this.chains.push(chain);
    this.batches.push(index);
  }
}

function checkEnd({ hardState, end }: StateRecord, reading: Reading): void {
  const last = reading.next - 1;
  if (hardState.commit > last) {
    throw damaged(`entries up to ${hardState.commit} were committed, but it ends at ${last}`);
  }
  if (end === undefined) return;
  if (end.index !== last || end.chain !== reading.lastChain) {
    throw damaged(`it was written up to entry ${end.index}, but its content ends at entry ${last}`);
  }
}

function readState(
  value: Buffer,
  { cipher, mayBePlain }: { readonly cipher: Cipher; readonly mayBePlain: boolean },
): StateRecord {
  return mayBePlain && isPlain(value)
    ? decodePlainHardState(value)
    : decodeHardState(value, cipher);
}

function readMeta(
  value: Buffer,
  { cipher, mayBePlain }: { readonly cipher: Cipher; readonly mayBePlain: boolean },
): LogMeta {
  return mayBePlain && isPlain(value) ? decodePlainMeta(value) : decodeMeta(value, cipher);
}

/** The key of the batch that contains the entry, or of the first batch after it. */
export async function firstBatchKey(db: LogRecords, index: number): Promise<Buffer> {
  const range = { gte: batchKey(0), lte: batchKey(index), reverse: true, limit: 1 };
  const [key] = await db.keys(range).all();
  return key ?? batchKey(index);
}

/** Reads the keys and values of a range in chunks. */
export async function* records(
  db: LogRecords,
  from: Buffer,
  to: Buffer,
): AsyncGenerator<[Buffer, Buffer], void, void> {
  const iterator = db.iterator({ gte: from, lte: to });
  try {
    for (;;) {
      const chunk = await iterator.nextv(readChunk);
      if (chunk.length === 0) return;
      yield* chunk;
    }
  } finally {
    await iterator.close();
  }
}

/** Sorts after the keys of all batches. */
export const lastBatchKey: Buffer = Buffer.concat([Buffer.from("b"), Buffer.alloc(8, 0xff)]);
/** Sorts after the keys of all entries of format 1. */
export const lastPlainKey: Buffer = Buffer.concat([Buffer.from("e"), Buffer.alloc(8, 0xff)]);
