import { assert } from "../../../src/base/assert.ts";
import { ClusterError, errorMessage } from "../../../src/base/errors.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { LogWrite, RaftStorage } from "../../../src/raft/storage/raft-storage.ts";
import type {
  SnapshotInfo,
  SnapshotStore,
  StoredSnapshot,
} from "../../../src/raft/storage/snapshot-store.ts";
import {
  afterWrite,
  compacted,
  emptyLog,
  isSame,
  type LogContents,
  termIn,
} from "../../support/raft/log-contents.ts";
import { type CrashOutcome, type LogChange, SimSegments } from "./sim-segments.ts";
import type { SimProcess, Timeline } from "./sim-timeline.ts";

interface StoredFile {
  readonly snapshot: StoredSnapshot;
  readonly chunks: readonly Uint8Array[];
}

export interface SimDiskDeps {
  readonly timeline: Timeline;
  readonly random: Random;
  /** Is called with the state in which a crash left a write. */
  readonly count: (event: string) => void;
  /** Is called when a log has the wrong content after a crash. */
  readonly report: (violation: string) => void;
}

/**
 * The kind of log. "segments" uses the real `LevelLog` and its segments: every completed write is durable, and a power
 * loss can tear the pending one. "writes" guarantees only what `RaftStorage` requires: each write is atomic, and a
 * power loss removes any number of the last unsynced writes. "lies" is like "writes", but syncs have no effect.
 */
export type DiskKind = "segments" | "writes" | "lies";

/** The disk of a host. Its writes take time and run one after another. */
export class SimDisk {
  /** The current duration of a write in milliseconds. */
  latency: { readonly minMs: number; readonly maxMs: number } = { minMs: 0.1, maxMs: 1 };
  /** If set, writes fail with this error. */
  fault: "EIO" | "ENOSPC" | undefined;
  /** Is called after each write with the log before and after it. */
  onWrite: (write: LogWrite, before: LogContents) => void = () => {};
  /** Is called once, when the next write is in progress. */
  onBegun: (() => void) | undefined;
  readonly #deps: SimDiskDeps;
  readonly #kind: DiskKind;
  readonly #segments: SimSegments | undefined;
  #synced: LogContents = emptyLog;
  /** The log before each unsynced write, oldest first. */
  #unsynced: LogContents[] = [];
  /** The pending write, or a failed one whose effect shows only after a restart. */
  #inFlight: LogChange | undefined;
  readonly #files = new Map<string, StoredFile>();

  constructor(kind: DiskKind, deps: SimDiskDeps) {
    this.#kind = kind;
    this.#deps = deps;
    this.#segments = kind === "segments" ? new SimSegments(deps.random) : undefined;
  }

  get synced(): LogContents {
    return this.#synced;
  }

  get written(): LogContents {
    return this.#unsynced.at(-1) ?? this.#synced;
  }

  /** Returns the term of the stored entry at this index, or undefined if there is none or it was compacted. */
  writtenTerm(index: number): number | undefined {
    return termIn(this.written, index);
  }

  syncedTerm(index: number): number | undefined {
    return termIn(this.#synced, index);
  }

  /** Takes on the completed writes of another disk. This one must be of the kind "writes". */
  copyFrom(other: SimDisk): void {
    assert(this.#kind === "writes", "segments cannot be copied");
    this.#synced = other.written;
    for (const [name, file] of other.#files) this.#files.set(name, file);
  }

  /** Ends a process. Completed writes remain, and the pending one may. */
  processEnded(): void {
    const isThere = this.#random.float() < 0.5;
    if (this.#segments !== undefined) {
      void this.#recover(this.#segments, isThere ? "all" : "nothing");
      return;
    }
    if (this.#inFlight !== undefined && isThere) {
      this.#unsynced.push(changed(this.written, this.#inFlight));
    }
    this.#inFlight = undefined;
  }

  /** Like `processEnded`, but some unsynced writes are lost too, and the pending one may be torn. */
  powerLost(): void {
    if (this.#segments !== undefined) {
      void this.#recover(this.#segments, "torn");
      return;
    }
    this.processEnded();
    const before = this.#unsynced.length;
    this.#unsynced.length = randomInteger(this.#random, 0, before);
    if (before > this.#unsynced.length) this.#deps.count("unsynced write lost");
    // Everything that survived is durable now.
    this.#synced = this.written;
    this.#unsynced = [];
  }

  /** Opens the log for one run of a process. */
  openLog(process: SimProcess): RaftStorage {
    // LevelDB syncs the content of its log when it opens.
    this.#synced = this.written;
    this.#unsynced = [];
    let failed = false;
    const change = async (next: LogChange, sync: boolean): Promise<void> => {
      // A process that has ended can no longer write.
      if (!process.isAlive) return await never();
      assert(this.#inFlight === undefined || failed, "only one write may run at a time");
      if (failed) throw diskError(this.fault ?? "EIO");
      this.#inFlight = next;
      const { onBegun } = this;
      this.onBegun = undefined;
      onBegun?.();
      await this.#wait(process);
      if (this.fault !== undefined) {
        failed = true;
        // The write may have reached the disk nevertheless, so its caller can rely on neither.
        throw diskError(this.fault);
      }
      this.#inFlight = undefined;
      const before = this.written;
      this.#unsynced.push(changed(before, next));
      if (this.#segments !== undefined || (sync && this.#kind !== "lies")) {
        this.#synced = this.written;
        this.#unsynced = [];
      }
      if ("entries" in next) this.onWrite(next, before);
      await this.#segments?.write(next);
    };
    return {
      load: () => this.written,
      write: (write) => change(write, write.sync),
      compact: (index) => change({ compactTo: index }, true),
      close: async () => {},
    };
  }

  /** Checks that the real log contains every acknowledged write, and either all or nothing of the pending one. */
  async #recover(segments: SimSegments, outcome: CrashOutcome): Promise<void> {
    const { count, report } = this.#deps;
    const change = this.#inFlight;
    this.#inFlight = undefined;
    const before = this.written;
    try {
      const found = await segments.crash(change, outcome);
      if (isSame(found, before)) {
        if (change !== undefined && outcome === "torn") count("torn write left out");
        return;
      }
      const after = change && changed(before, change);
      if (after === undefined || !isSame(found, after)) {
        report(`after a crash a log is ${said(found)} instead of ${said(before)}`);
      } else {
        if (outcome === "torn") count("write under way kept over a power loss");
        this.#synced = after;
      }
    } catch (error) {
      report(`after a crash a log does not open: ${errorMessage(error)}`);
    }
  }

  /** Opens the snapshots for one run of a process. */
  openSnapshots(process: SimProcess): SnapshotStore {
    const list = (): StoredSnapshot[] =>
      [...this.#files.values()]
        .map(({ snapshot }) => snapshot)
        .sort((a, b) => b.index - a.index || b.term - a.term);
    return {
      save: async (info, chunks) => {
        const kept: Uint8Array[] = [];
        for await (const chunk of chunks) kept.push(chunk);
        await this.#wait(process);
        if (!process.isAlive) return await never();
        if (this.fault !== undefined) throw diskError(this.fault);
        const sizeBytes = kept.reduce((sum, { length }) => sum + length, 0);
        const snapshot = { ...info, sizeBytes };
        this.#files.set(fileName(info), { snapshot, chunks: kept });
        return snapshot;
      },
      list: async () => list(),
      read: (snapshot) => readFile(this.#files.get(fileName(snapshot))),
      prune: async (index, keep) => {
        const old = list().filter((snapshot) => snapshot.index <= index);
        for (const snapshot of old.slice(keep)) this.#files.delete(fileName(snapshot));
      },
      remove: async (snapshot) => void this.#files.delete(fileName(snapshot)),
    };
  }

  get #random(): Random {
    return this.#deps.random;
  }

  #wait(process: SimProcess): Promise<void> {
    const { minMs, maxMs } = this.latency;
    const { timeline } = this.#deps;
    const delayMs = minMs + this.#random.float() * (maxMs - minMs);
    return new Promise((resolve) => {
      timeline.plan(delayMs, process, "disk", resolve);
    });
  }
}

function changed(now: LogContents, change: LogChange): LogContents {
  return "compactTo" in change ? compacted(now, change.compactTo) : afterWrite(now, change);
}

function said({ hardState, truncated, entries }: LogContents): string {
  const { term, vote, commit } = hardState;
  const last = truncated.index + entries.length;
  return `of term ${term}, vote ${vote}, commit ${commit}, from ${truncated.index} to ${last}`;
}

async function* readFile(file: StoredFile | undefined): AsyncGenerator<Uint8Array, void, void> {
  if (file === undefined) throw new ClusterError("NOT_FOUND", "the snapshot was removed");
  yield* file.chunks;
}

function never(): Promise<never> {
  return new Promise(() => {});
}

function diskError(fault: "EIO" | "ENOSPC"): ClusterError {
  return new ClusterError("INTERNAL", `cannot write: ${fault}`);
}

function fileName({ index, term }: SnapshotInfo): string {
  return `${index}-${term}`;
}
