import { type CollectorAddress, collectLogsLabel } from "../../../api/syntax/log-collector.ts";
import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import {
  type FeedPosition,
  LogFeed,
  logEnd,
  logStart,
} from "../../../runtime/logs/forward/log-feed.ts";
import type { LogEntry } from "../../../runtime/logs/log-parser.ts";
import type { LogSources, Origin } from "./log-sources.ts";

const mutedNote = `skep: the output of this task is not sent, because it listens at the collector's port; if it is not the collector, give it the container label ${collectLogsLabel}=true\n`;
const gapNote = "skep: lines may be missing, because this log was rotated before they were sent\n";

/** How much of a log the collector has. Nodes store this. */
export interface Progress {
  readonly origin: Origin;
  readonly position: FeedPosition;
  /** Whether it is the collector's own output. */
  readonly isMuted: boolean;
}

/** Some lines of one log. */
export interface Piece {
  readonly origin: Origin;
  readonly lines: readonly LogEntry[];
  readonly hasMore: boolean;
}

export interface BacklogDeps {
  readonly sources: LogSources;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Followed {
  readonly origin: Origin;
  feed: LogFeed;
  isMuted: boolean;
  hasWarned?: boolean;
}

/**
 * What the collector has not got yet. The logs themselves are the queue, so this has only a position in each. A removed
 * task stays here until its log is sent or has expired.
 */
export class Backlog {
  readonly #deps: BacklogDeps;
  readonly #logs = new Map<string, Followed>();
  /** For the logs that the present batch has looked at: whether they are the collector's own. */
  readonly #verdicts = new Map<Followed, boolean>();

  /** Without a stored progress, it begins with the lines that are written from now on. */
  constructor(stored: readonly Progress[] | undefined, deps: BacklogDeps) {
    this.#deps = deps;
    for (const { origin, position, isMuted } of stored ?? [])
      this.#logs.set(origin.id, { origin, feed: new LogFeed(position), isMuted });
    if (stored !== undefined) return;
    this.discover();
    for (const log of this.#logs.values()) this.#skipToEnd(log);
  }

  progress(): Progress[] {
    return [...this.#logs.values()].map(({ origin, feed, isMuted }) => ({
      origin,
      position: feed.confirmed,
      isMuted,
    }));
  }

  /** Takes up the logs of new tasks. Unlike the methods below, it may be called during a `round`. */
  discover(): void {
    const { sources } = this.#deps;
    for (const origin of sources.present()) {
      if (this.#logs.has(origin.id) || sources.locate(origin) === undefined) continue;
      this.#logs.set(origin.id, { origin, feed: new LogFeed(logStart), isMuted: false });
    }
  }

  hasNews(): boolean {
    this.discover();
    return [...this.#logs.values()].some((log) => this.#hasNews(log));
  }

  /** A piece of each log that has news, so that a flood in one does not hold up the others. */
  async *round(address: CollectorAddress): AsyncGenerator<Piece> {
    const { sources } = this.#deps;
    this.discover();
    for (const log of [...this.#logs.values()]) {
      if (this.#verdicts.get(log) || !this.#hasNews(log)) continue;
      const { origin, feed } = log;
      if (!this.#verdicts.has(log))
        this.#verdicts.set(log, await sources.isCollector(origin, address));
      if (this.#verdicts.get(log)) {
        yield this.#note(origin, mutedNote);
        continue;
      }
      const source = sources.locate(origin);
      const piece =
        source && (await feed.read(source).catch((error: unknown) => this.#warn(log, error)));
      if (piece?.hasGap) yield this.#note(origin, gapNote);
      if (piece) yield { origin, ...piece };
    }
  }

  /** Ends a batch. If it has not arrived, its lines are read again. */
  settle(hasArrived: boolean): void {
    const { sources } = this.#deps;
    const present = new Set(sources.present().map(({ id }) => id));
    for (const [id, log] of this.#logs) {
      if (hasArrived) log.feed.confirm();
      else log.feed.rewind();
      log.isMuted ||= hasArrived && this.#verdicts.get(log) === true;
      const source = sources.locate(log.origin);
      if (source?.hasEnded === false) continue;
      log.feed.close();
      const isDone = hasArrived && !present.has(id) && !this.#hasNews(log);
      if (source === undefined || isDone) this.#logs.delete(id);
    }
    this.#verdicts.clear();
  }

  /** For a new collector: the former one's output is sent from now on. */
  unmute(): void {
    for (const log of this.#logs.values()) {
      if (log.isMuted) this.#skipToEnd(log);
      log.isMuted = false;
    }
  }

  close(): void {
    for (const { feed } of this.#logs.values()) feed.close();
  }

  #note(origin: Origin, text: string): Piece {
    const atMs = this.#deps.clock.now();
    const nanos = (atMs % 1_000) * 1e6;
    return {
      origin,
      lines: [{ atMs, nanos, stream: "stdout", data: Buffer.from(text) }],
      hasMore: false,
    };
  }

  #hasNews(log: Followed): boolean {
    const source = log.isMuted ? undefined : this.#deps.sources.locate(log.origin);
    try {
      return source !== undefined && log.feed.hasNews(source);
    } catch (error) {
      this.#warn(log, error);
      return false;
    }
  }

  #skipToEnd(log: Followed): void {
    const source = this.#deps.sources.locate(log.origin);
    log.feed.close();
    try {
      if (source) log.feed = new LogFeed(logEnd(source.path));
    } catch (error) {
      this.#warn(log, error);
    }
  }

  #warn(log: Followed, error: unknown): undefined {
    const fields = { ...log.origin, err: errorMessage(error) };
    if (!log.hasWarned) this.#deps.log.warn(fields, "cannot read a log for the collector");
    log.hasWarned = true;
  }
}
