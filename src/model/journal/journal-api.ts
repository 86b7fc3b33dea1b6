import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import type { About, Entry } from "./entry.ts";

export type TargetKind =
  | "service"
  | "task"
  | "node"
  | "network"
  | "secret"
  | "config"
  | "volume"
  | "stack"
  | "site";

/** The object of a request. */
export interface Target {
  readonly id: string;
  readonly name: string;
  readonly about: About;
}

export interface JournalSearch {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly stack?: string | undefined;
  readonly service?: string | undefined;
  readonly isWanted: (entry: Entry) => boolean;
  /** Whether runs of a job with the same result stay apart. */
  readonly listsRuns: boolean;
  readonly limit: number;
}

/** An entry, and the later ones that only repeat it. */
export interface Series {
  readonly first: Entry;
  readonly count: number;
  readonly lastMs: number;
}

export interface EventRange {
  readonly sinceMs: number;
  readonly untilMs?: number | undefined;
  /** Only about so many of the latest stored events. */
  readonly tail?: number | undefined;
}

export interface EventFeed {
  /** Oldest first. It must be read before `live`, and does not end with the signal. */
  readonly past: AsyncIterable<WatchMessage>;
  readonly live: AsyncIterable<WatchMessage>;
}

/** The journal of the manager on this node. It needs no leader. */
export interface JournalApi {
  /** The time by which entries are dated. */
  now(): number;
  find(kind: TargetKind, ref: string): Target | undefined;
  /** Sends the entry to the disk and to the other managers at once, and waits for neither. */
  record(entry: Entry): void;
  /** The latest series, oldest first. */
  search(search: JournalSearch): Promise<{ found: Series[]; hasEarlier: boolean }>;
  events(range: EventRange, signal: AbortSignal): EventFeed;
}
