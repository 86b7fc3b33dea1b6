import { assert, must } from "../../../base/assert.ts";
import { ClusterError } from "../../../base/errors.ts";
import { replaceManager } from "../replace-manager.ts";
import type { Storage } from "../storage.ts";
import type { Entry, SnapshotMetadata } from "../types.ts";
import { Unstable } from "./unstable.ts";

/** An entry's index and term; term 0 = unknown. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** The whole log: durable entries in Storage, and newer ones in Unstable. */
export class RaftLog {
  readonly unstable: Unstable;
  readonly #storage: Storage;
  readonly #applyingBytesMax: number;
  /** The highest index that a quorum is known to hold. */
  #committed: number;
  /** The last index that `handOutCommitted` has returned. */
  #applying: number;
  #applied: number;
  /** Entries that are being applied. */
  #applyingBatches: { readonly lastIndex: number; readonly bytes: number }[] = [];
  #applyingBytes = 0;

  constructor(storage: Storage, start: { committed: number; applied: number }, bytesMax: number) {
    this.#storage = storage;
    this.#applyingBytesMax = bytesMax;
    this.unstable = new Unstable(storage.lastIndex() + 1);
    const truncated = storage.firstIndex() - 1;
    this.#applied = Math.max(start.applied, truncated);
    this.#applying = this.#applied;
    // The applied index may be ahead of the stored commit index, which is not synced to disk.
    this.#committed = Math.max(start.committed, this.#applied);
    assert(this.#committed <= this.lastIndex(), "the log ends before its commit index");
  }

  get committed(): number {
    return this.#committed;
  }

  get applied(): number {
    return this.#applied;
  }

  get applying(): number {
    return this.#applying;
  }

  firstIndex(): number {
    const { snapshot } = this.unstable;
    return snapshot === undefined ? this.#storage.firstIndex() : snapshot.index + 1;
  }

  lastIndex(): number {
    return this.unstable.lastIndex() ?? this.unstable.offset - 1;
  }

  lastTerm(): number {
    return must(this.term(this.lastIndex()), "the last entry's term");
  }

  /** The last durable entry. Later ones may be lost in a crash. */
  durableIndex(): number {
    return this.unstable.snapshot === undefined ? this.unstable.offset - 1 : 0;
  }

  /** Undefined when the entry was compacted or does not exist. */
  term(index: number): number | undefined {
    if (index < this.firstIndex() - 1 || index > this.lastIndex()) return undefined;
    return this.unstable.term(index) ?? this.#storage.term(index);
  }

  matchTerm(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /**
   * Entries from `low` up to but not including `high`, limited to `bytesMax` of data but at least one. Undefined when
   * `low` was compacted.
   */
  slice(low: number, high: number, bytesMax: number): readonly Entry[] | undefined {
    if (low >= high) return [];
    if (low < this.firstIndex()) return undefined;
    const { offset } = this.unstable;
    if (low >= offset) return limitBytes(this.unstable.slice(low, high), bytesMax);
    const durableEnd = Math.min(high, offset);
    const durable = this.#storage.entries(low, durableEnd, bytesMax);
    // The limit was reached, or the range ends in Storage.
    if (durable === undefined || durable.length < durableEnd - low || high <= offset)
      return durable;
    return limitBytes([...durable, ...this.unstable.slice(offset, high)], bytesMax);
  }

  /** Whether a log that ends with this entry is at least as up to date as this log (Raft §5.4.1). */
  isUpToDate(index: number, term: number): boolean {
    const own = this.lastTerm();
    return term > own || (term === own && index >= this.lastIndex());
  }

  /** Appends a leader's own entries. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.#committed, `entry ${first.index} is committed and cannot change`);
    this.unstable.append(entries);
  }

  /**
   * Appends entries that follow `previous`. Only conflicting entries are replaced, because an old, shorter append
   * message must not truncate the log (Raft §5.3). Returns false when this log does not contain `previous`.
   */
  maybeAppend(previous: LogPosition, entries: readonly Entry[]): boolean {
    if (!this.matchTerm(previous.index, previous.term)) return false;
    const at = entries.findIndex((entry) => !this.matchTerm(entry.index, entry.term));
    if (at >= 0) this.append(entries.slice(at));
    return true;
  }

  /**
   * The last entry at or before `index` whose term is at most `term`. No later entry can match a log that has `term` at
   * `index`. The result has term 0 when that part of the log was compacted.
   */
  findConflictByTerm(index: number, term: number): LogPosition {
    for (let at = index; at > 0; at -= 1) {
      const own = this.term(at);
      if (own === undefined) return { index: at, term: 0 };
      if (own <= term) return { index: at, term: own };
    }
    return { index: 0, term: 0 };
  }

  /**
   * Advances the commit index. Throws DATA_LOSS when the log ends before `index`: leaders only commit what this member
   * acknowledged.
   */
  commitTo(index: number): void {
    if (index <= this.#committed) return;
    if (index > this.lastIndex()) throw lostEntries(index, this.lastIndex());
    this.#committed = index;
  }

  /** Commits up to `index` if that entry has term `term` (Raft §5.4.2). Returns whether the commit index advanced. */
  maybeCommit(index: number, term: number): boolean {
    if (index <= this.#committed || term === 0 || !this.matchTerm(index, term)) return false;
    this.commitTo(index);
    return true;
  }

  /** Whether `handOutCommitted` would return entries. */
  hasCommitted(): boolean {
    return this.#applicableEnd() > this.#applying && this.#applyingBytes < this.#applyingBytesMax;
  }

  /** The committed entries to apply next. All are durable on this member, and each is returned once. */
  handOutCommitted(): readonly Entry[] {
    if (!this.hasCommitted()) return [];
    const room = this.#applyingBytesMax - this.#applyingBytes;
    const slice = this.slice(this.#applying + 1, this.#applicableEnd() + 1, room);
    const entries = must(slice, "the committed entries, which were compacted too early,");
    const lastIndex = must(entries.at(-1), "a committed entry").index;
    const bytes = dataBytes(entries);
    this.#applying = lastIndex;
    this.#applyingBytes += bytes;
    this.#applyingBatches.push({ lastIndex, bytes });
    return entries;
  }

  /** Records that the state machine has applied everything up to `index`. */
  appliedTo(index: number): void {
    if (index <= this.#applied) return;
    assert(index <= this.#applying, `${index} was applied but not returned by handOutCommitted`);
    this.#applied = index;
    while ((this.#applyingBatches[0]?.lastIndex ?? Number.POSITIVE_INFINITY) <= index) {
      this.#applyingBytes -= this.#applyingBatches.shift()?.bytes ?? 0;
    }
  }

  /** Replaces the whole log by a snapshot. */
  restore(snapshot: SnapshotMetadata): void {
    assert(snapshot.index > this.#committed, "a snapshot must be newer than the commit index");
    this.unstable.restore(snapshot);
    this.#committed = snapshot.index;
    this.#applying = snapshot.index;
    this.#applyingBatches = [];
    this.#applyingBytes = 0;
  }

  /** Whether a committed configuration change is not applied yet. */
  hasUnappliedConfChange(): boolean {
    for (let low = this.#applied + 1; low <= this.#committed;) {
      const entries = this.slice(low, this.#committed + 1, scanBytes);
      if (entries === undefined || entries.length === 0) return true; // A snapshot waits to be applied.
      if (entries.some((entry) => entry.type === "conf-change")) return true;
      low += entries.length;
    }
    return false;
  }

  snapshot(): SnapshotMetadata | undefined {
    return this.unstable.snapshot ?? this.#storage.snapshot();
  }

  #applicableEnd(): number {
    return Math.min(this.#committed, this.durableIndex());
  }
}

const scanBytes = 4 * 1024 * 1024;

function lostEntries(index: number, last: number): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `the raft log of this manager ends with entry ${last}, but it has already acknowledged entry ${index}: an older copy of its data must have been restored; ${replaceManager}`,
  );
}

/** The total size of the entries' data. */
export function dataBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data.length;
  return bytes;
}

/** The first entries up to `bytesMax` of data, but at least one. */
export function limitBytes(entries: readonly Entry[], bytesMax: number): readonly Entry[] {
  let bytes = 0;
  for (let count = 0; count < entries.length; count += 1) {
    bytes += entries[count]?.data.length ?? 0;
    if (count > 0 && bytes > bytesMax) return entries.slice(0, count);
  }
  return entries;
}
