import { assert, must } from "../../base/assert.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Entry, HardState } from "../core/types.ts";
import type { Cipher } from "./cipher.ts";
import {
  batchKey,
  encodeBatch,
  encodeHardState,
  encodeMeta,
  hardStateKey,
  type LogMeta,
  metaKey,
} from "./codec.ts";
import type { HighWaterMark } from "./high-water.ts";
import { type LogOptions, openLog } from "./log-opener.ts";
import type { LogContents } from "./log-reader.ts";
import type { LoadedLog, LogWrite, RaftStorage } from "./raft-storage.ts";
import type { Operation } from "./segment-record.ts";
import type { WriteAhead } from "./write-ahead.ts";

/** The open files of a log and the content that was read from them. */
export interface LevelLogParts {
  readonly db: Pick<WriteAhead, "batch" | "close"> & Pick<RaftStorage, "blockedMs">;
  readonly mark: Pick<HighWaterMark, "set" | "close">;
  readonly contents: LogContents;
  /**
   * See `LevelLog.isRekeyed`; `firstIndex` is the first entry of the log. Without it, the log never counts as
   * rekeyed.
   */
  readonly isRekeyed?: (firstIndex: number) => Promise<boolean>;
}

const batchEntriesMax = 256;
const batchBytesMax = 1024 * 1024;
/** Maximum number of compacted records to delete with one write. More would slow it down. */
const garbagePerWriteMax = 500;

/**
 * The raft log on disk. The newest writes are in segment files, all others in LevelDB, and all records are encrypted.
 *
 * The entries of a write form one or a few records; a record replaces everything from its first entry on. LevelDB
 * silently drops damaged records. To detect that, the checksum of each entry covers the whole log before it, and the
 * hard state contains the end of the log. Every write is durable when it resolves, even if it did not ask for that.
 */
export class LevelLog implements RaftStorage {
  readonly #db: LevelLogParts["db"];
  readonly #mark: LevelLogParts["mark"];
  readonly #cipher: Cipher;
  readonly #isRekeyed: LevelLogParts["isRekeyed"];
  #loaded: LoadedLog | undefined;
  #meta: LogMeta;
  #hardState: HardState;
  /** Checksums and terms of the entries in the log, beginning with meta.truncatedIndex + 1. */
  #chains: number[];
  #terms: number[];
  /** The first indexes of the records on disk, ascending. Some may be compacted already and wait to be deleted. */
  #batches: number[];
  #sequence: number;
  #busy = false;
  #failure: ClusterError | undefined;

  /** Uses files that are already open; `open` is the usual way. */
  constructor({ db, mark, contents, isRekeyed }: LevelLogParts, cipher: Cipher) {
    this.#isRekeyed = isRekeyed;
    this.#db = db;
    this.#mark = mark;
    this.#cipher = cipher;
    this.#meta = contents.meta;
    this.#hardState = contents.hardState;
    this.#chains = contents.chains;
    this.#terms = contents.entries.map((entry) => entry.term);
    this.#batches = contents.batches;
    this.#sequence = contents.sequence;
    this.#loaded = {
      hardState: contents.hardState,
      truncated: { index: contents.meta.truncatedIndex, term: contents.meta.truncatedTerm },
      entries: contents.entries,
    };
  }

  /**
   * Opens or creates the log in `folder`. Before this resolves, records that are plain (format 1) or encrypted
   * with an older key are rekeyed with the newest. Throws DATA_LOSS when acknowledged data is missing or altered, and
   * FAILED_PRECONDITION when the log is in use or has a newer format.
   */
  static async open(folder: string, options: LogOptions): Promise<LevelLog> {
    return new LevelLog(await openLog(folder, options), options.cipher);
  }

  load(): LoadedLog {
    const loaded = must(this.#loaded, "the log's content, which can be loaded only once,");
    this.#loaded = undefined;
    return loaded;
  }

  async write(write: LogWrite): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (write.restart !== undefined) this.#checkRestart(write);
    let rest: readonly Entry[] = write.entries;
    let restart = write.restart;
    do {
      const entries = firstBatch(rest);
      rest = rest.slice(entries.length);
      const operations: Operation[] = [];
      if (restart !== undefined) this.#restartAt(restart.index, restart.term, operations);
      this.#putEntries(entries, operations);
      // Until the last batch is written, the commit index must not exceed the entries on disk.
      const hardState = write.hardState ?? this.#hardState;
      this.#hardState =
        rest.length === 0
          ? hardState
          : { ...hardState, commit: Math.min(hardState.commit, this.#lastIndex()) };
      restart = undefined;
      await this.#commit(operations, entries.length > 0);
    } while (rest.length > 0);
  }

  get blockedMs(): number {
    return this.#db.blockedMs ?? 0;
  }

  async compact(index: number): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const count = index - this.#meta.truncatedIndex;
    if (count <= 0) return;
    assert(count <= this.#terms.length, `cannot compact to ${index}: the log ends before`);
    this.#meta = {
      truncatedIndex: index,
      truncatedTerm: must(this.#terms[count - 1], "term"),
      chain: must(this.#chains[count - 1], "checksum"),
    };
    this.#terms = this.#terms.slice(count);
    this.#chains = this.#chains.slice(count);
    await this.#commit([this.#putMeta()]);
  }

  /**
   * Whether everything that the next start would read is encrypted with the newest key, even after a crash. It reads the
   * whole log, which may be written meanwhile.
   */
  async isRekeyed(): Promise<boolean> {
    return (await this.#isRekeyed?.(this.#meta.truncatedIndex + 1)) ?? false;
  }

  async close(): Promise<void> {
    await this.#mark.close();
    await this.#db.close();
  }

  #lastIndex(): number {
    return this.#meta.truncatedIndex + this.#terms.length;
  }

  #checkRestart({ restart, entries, hardState }: LogWrite): void {
    const index = restart?.index ?? 0;
    assert(
      index >= this.#meta.truncatedIndex,
      `a log cannot restart at ${index}, before its first entry`,
    );
    assert(
      (hardState ?? this.#hardState).commit >= index,
      "a restart must include its commit index",
    );
    assert(
      entries[0] === undefined || entries[0].index === index + 1,
      "entries must follow the restart",
    );
  }

  #restartAt(index: number, term: number, operations: Operation[]): void {
    for (const old of this.#batches) operations.push({ type: "del", key: batchKey(old) });
    this.#batches = [];
    this.#meta = { truncatedIndex: index, truncatedTerm: term, chain: 0 };
    this.#terms = [];
    this.#chains = [];
    operations.push(this.#putMeta());
  }

  #putMeta(): Operation {
    return { type: "put", key: metaKey, value: encodeMeta(this.#meta, this.#cipher) };
  }

  #putEntries(entries: readonly Entry[], operations: Operation[]): void {
    const first = entries[0]?.index;
    if (first === undefined) return;
    const keep = first - this.#meta.truncatedIndex - 1;
    assert(
      keep >= 0 && keep <= this.#terms.length,
      `entry ${first} does not continue the log, which ends at ${this.#lastIndex()}`,
    );
    this.#terms.length = keep;
    this.#chains.length = keep;
    // A record that starts earlier and contains `first` stays; this record replaces the end of it.
    while ((this.#batches.at(-1) ?? 0) >= first) {
      operations.push({ type: "del", key: batchKey(this.#batches.pop() ?? 0) });
    }
    const chain = this.#chains[keep - 1] ?? this.#meta.chain;
    for (const entry of entries) {
      assert(entry.index === this.#lastIndex() + 1, `entry ${entry.index} leaves a gap`);
      this.#terms.push(entry.term);
    }
    const { value, chains } = encodeBatch(entries, chain, this.#cipher);
    for (const each of chains) this.#chains.push(each);
    this.#batches.push(first);
    operations.push({ type: "put", key: batchKey(first), value });
  }

  // A write of entries does not update the high-water mark, which would take a sixth of its time. The next write proves
  // it, and that comes within a few ticks, with the commit index.
  async #commit(operations: Operation[], hasEntries = false): Promise<void> {
    assert(!this.#busy, "only one write of the raft log may run at a time");
    this.#busy = true;
    this.#sequence += 1;
    const index = this.#lastIndex();
    const end = { index, chain: this.#chains.at(-1) ?? this.#meta.chain };
    const record = { hardState: this.#hardState, sequence: this.#sequence, end };
    const state = encodeHardState(record, this.#cipher);
    this.#dropGarbage(operations);
    operations.push({ type: "put", key: hardStateKey, value: state });
    try {
      await this.#db.batch(operations, this.#sequence);
      if (!hasEntries) this.#mark.set(this.#sequence);
    } catch (error) {
      const text = `cannot write the raft log: ${errorMessage(error)}`;
      this.#failure = new ClusterError("INTERNAL", text, { cause: error });
      throw this.#failure;
    } finally {
      this.#busy = false;
    }
  }

  // A record can be deleted when the next one starts at or before the first entry of the log.
  #dropGarbage(operations: Operation[]): void {
    const needed = this.#meta.truncatedIndex + 1;
    let count = 0;
    while (count < garbagePerWriteMax && (this.#batches[count + 1] ?? needed + 1) <= needed) {
      operations.push({ type: "del", key: batchKey(this.#batches[count] ?? 0) });
      count += 1;
    }
    this.#batches.splice(0, count);
  }
}

function firstBatch(entries: readonly Entry[]): readonly Entry[] {
  let bytes = 0;
  let count = 0;
  for (const entry of entries) {
    bytes += entry.data.length;
    if (count > 0 && (count >= batchEntriesMax || bytes > batchBytesMax)) break;
    count += 1;
  }
  return entries.slice(0, count);
}
