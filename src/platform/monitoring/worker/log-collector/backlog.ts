import { type CollectorAddress, collectLogsLabel } from "../../../../api/syntax/log-collector.ts";
import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import {
  type FeedPosition,
  LogFeed,
  logEnd,
  logStart,
} from "../../../../runtime/logs/forward/log-feed.ts";
import type { LogEntry } from "../../../../runtime/logs/log-parser.ts";
import type { LogOrigin, LogSources } from "./log-sources.ts";

const mutedNote = `skep: the output of this task is not sent, because it listens at the collector's port; if it is not the collector, give it the container label ${collectLogsLabel}=true\n`;
const gapNote = "skep: lines may be missing, because this log was rotated before they were sent\n";

/** How much of a log has been delivered to the log collector. Persisted on the node's disk. */
export interface Progress {
  readonly origin: LogOrigin;
  readonly position: FeedPosition;
  /** Whether this is the collector's own log, which is not sent back to it. */
  readonly isMuted: boolean;
}

/** Some lines of one log. */
export interface LogChunk {
  readonly origin: LogOrigin;
  readonly lines: readonly LogEntry[];
  readonly hasMore: boolean;
}

export interface BacklogDeps {
  readonly sources: LogSources;
  readonly clock: Clock;
  readonly log: Logger;
}

interface TrackedLog {
  readonly origin: LogOrigin;
  feed: LogFeed;
  isMuted: boolean;
  hasWarned?: boolean;
}

/**
 * Tracks the lines that have not been delivered to the log collector yet. The log files themselves are the queue, so
 * only a position per log is stored. A removed task is tracked until its log is sent or has expired.
 */
export class Backlog {
  readonly #deps: BacklogDeps;
  readonly #logs = new Map<string, TrackedLog>();
  /** Caches, for the current batch, whether each log is the collector's own output. */
  readonly #isCollectorLog = new Map<TrackedLog, boolean>();

  /** Without stored progress, starts at the current end of every log. */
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

  /** Starts tracking the logs of new tasks. Unlike the methods below, it may be called during `readChunks`. */
  discover(): void {
    const { sources } = this.#deps;
    for (const origin of sources.present()) {
      if (this.#logs.has(origin.id) || sources.locate(origin) === undefined) continue;
      this.#logs.set(origin.id, { origin, feed: new LogFeed(logStart), isMuted: false });
    }
  }

  hasUnsentLines(): boolean {
    this.discover();
    return [...this.#logs.values()].some((log) => this.#hasUnsentLines(log));
  }

  /** Yields one chunk of each log with unsent lines, so that one noisy log cannot starve the others. */
  async *readChunks(address: CollectorAddress): AsyncGenerator<LogChunk> {
    const { sources } = this.#deps;
    this.discover();
    for (const log of [...this.#logs.values()]) {
      if (this.#isCollectorLog.get(log) || !this.#hasUnsentLines(log)) continue;
      const { origin, feed } = log;
      if (!this.#isCollectorLog.has(log))
        this.#isCollectorLog.set(log, await sources.isCollector(origin, address));
      if (this.#isCollectorLog.get(log)) {
        yield this.#noticeChunk(origin, mutedNote);
        continue;
      }
      const source = sources.locate(origin);
      const chunk =
        source && (await feed.read(source).catch((error: unknown) => this.#warn(log, error)));
      if (chunk?.hasGap) yield this.#noticeChunk(origin, gapNote);
      if (chunk) yield { origin, ...chunk };
    }
  }

  /** Commits the positions of a delivered batch, or rewinds them so that its lines are read again. */
  finishBatch(isDelivered: boolean): void {
    const { sources } = this.#deps;
    const present = new Set(sources.present().map(({ id }) => id));
    for (const [id, log] of this.#logs) {
      if (isDelivered) log.feed.confirm();
      else log.feed.rewind();
      if (isDelivered && this.#isCollectorLog.get(log)) log.isMuted = true;
      const source = sources.locate(log.origin);
      const isStillWritten = source?.hasEnded === false;
      if (isStillWritten) continue;
      log.feed.close();
      const isDone = isDelivered && !present.has(id) && !this.#hasUnsentLines(log);
      if (source === undefined || isDone) this.#logs.delete(id);
    }
    this.#isCollectorLog.clear();
  }

  /** Called when the collector changes: from now on, the previous collector's output is sent like any other log. */
  unmute(): void {
    for (const log of this.#logs.values()) {
      if (log.isMuted) this.#skipToEnd(log);
      log.isMuted = false;
    }
  }

  close(): void {
    for (const { feed } of this.#logs.values()) feed.close();
  }

  #noticeChunk(origin: LogOrigin, text: string): LogChunk {
    const atMs = this.#deps.clock.now();
    const nanos = (atMs % 1_000) * 1e6;
    return {
      origin,
      lines: [{ atMs, nanos, stream: "stdout", data: Buffer.from(text) }],
      hasMore: false,
    };
  }

  #hasUnsentLines(log: TrackedLog): boolean {
    const source = log.isMuted ? undefined : this.#deps.sources.locate(log.origin);
    try {
      return source !== undefined && log.feed.hasUpdates(source);
    } catch (error) {
      this.#warn(log, error);
      return false;
    }
  }

  #skipToEnd(log: TrackedLog): void {
    const source = this.#deps.sources.locate(log.origin);
    log.feed.close();
    try {
      if (source) log.feed = new LogFeed(logEnd(source.path));
    } catch (error) {
      this.#warn(log, error);
    }
  }

  #warn(log: TrackedLog, error: unknown): undefined {
    const fields = { ...log.origin, err: errorMessage(error) };
    if (!log.hasWarned) this.#deps.log.warn(fields, "cannot read a log for the collector");
    log.hasWarned = true;
  }
}
