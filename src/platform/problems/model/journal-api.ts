import type { WatchMessage } from "../../../gen/skep/WatchMessage.ts";
import type { Entry, EntrySubject } from "./entry.ts";

export type TargetKind =
  "service" | "task" | "node" | "network" | "secret" | "config" | "volume" | "stack" | "site";

/** The object of a request. */
export interface Target {
  readonly id: string;
  readonly name: string;
  readonly about: EntrySubject;
}

export interface JournalSearch {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly stack?: string | undefined;
  readonly service?: string | undefined;
  readonly filter: (entry: Entry) => boolean;
  /** Whether to list job runs with the same result individually instead of collapsing them. */
  readonly listsRuns: boolean;
  readonly limit: number;
}

/** An entry, collapsed with its later repetitions. */
export interface Series {
  readonly first: Entry;
  readonly count: number;
  readonly lastMs: number;
}

export interface EventRange {
  readonly sinceMs: number;
  readonly untilMs?: number | undefined;
  /** Limits the stored events to roughly this many of the latest. */
  readonly tail?: number | undefined;
}

export interface EventFeed {
  /** Stored events, oldest first. Must be consumed before `live`, and ignores the abort signal. */
  readonly past: AsyncIterable<WatchMessage>;
  readonly live: AsyncIterable<WatchMessage>;
}

/** The journal of the manager on this node. It needs no leader. */
export interface JournalApi {
  /** The clock for the timestamps of entries. */
  now(): number;
  find(kind: TargetKind, ref: string): Target | undefined;
  /** Starts writing the entry to disk and sending it to the other managers, without waiting for either. */
  record(entry: Entry): void;
  /** The latest series, oldest first. */
  search(search: JournalSearch): Promise<{ found: Series[]; hasEarlier: boolean }>;
  events(range: EventRange, signal: AbortSignal): EventFeed;
}
