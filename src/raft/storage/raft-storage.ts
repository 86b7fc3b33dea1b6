import type { Entry, HardState } from "../core/types.ts";

/** An entry's index and term. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** The content of the log at startup. */
export interface LoadedLog {
  readonly hardState: HardState;
  /** The last compacted entry; 0/0 when nothing was compacted. */
  readonly truncated: LogPosition;
  /** Consecutive entries from `truncated.index + 1`. */
  readonly entries: readonly Entry[];
}

/** One atomic change of the log. */
export interface LogWrite {
  /** Undefined when unchanged. */
  readonly hardState?: HardState | undefined;
  /** Consecutive entries. They replace everything from the first one's index on. */
  readonly entries: readonly Entry[];
  /** An installed snapshot. It replaces the whole log, and `entries` follow it. */
  readonly restart?: LogPosition | undefined;
  /** Whether the write must be synced to disk before the promise resolves. A storage may always do so. */
  readonly sync: boolean;
}

/**
 * The durable log. Only one call may run at a time. After a failed write all later ones fail too, because the content
 * of the disk is unknown until the process restarts.
 */
export interface RaftStorage {
  /** For how long in all writes have blocked the event loop. */
  readonly blockedMs?: number;
  /** Returns the content at startup. May be called once, so that its memory can be freed. */
  load(): LoadedLog;
  /** Rejects when the write may be lost. The node must stop then. */
  write(write: LogWrite): Promise<void>;
  /** Deletes entries up to and including `index`. The caller must have a durable snapshot of them. */
  compact(index: number): Promise<void>;
  close(): Promise<void>;
}
