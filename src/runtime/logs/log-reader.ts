import { type FSWatcher, watch } from "node:fs";
import { basename, dirname } from "node:path";
import type { Clock } from "../../base/clock.ts";
import { countGarbage, streamChunkBytes } from "../../base/young-garbage.ts";
import { LogFiles, type LogSource } from "./log-files.ts";
import { type LogEntry, parseRecords } from "./log-parser.ts";

/** How often a follower checks the log in case an inotify event was lost. */
const pollMs = 1000;

export interface LogOptions {
  readonly follow?: boolean;
  /** The number of existing lines to begin with, counted from the end; all when absent. */
  readonly tail?: number;
  /** The position in the newest file to start at. Takes precedence over `tail`. */
  readonly fromByte?: number;
  readonly sinceMs?: number;
  readonly untilMs?: number;
  readonly stdout?: boolean;
  readonly stderr?: boolean;
  readonly signal?: AbortSignal;
}

/**
 * Reads the entries of a container's log in batches, oldest first, from both streams unless one is selected. Without
 * `follow`, it reads the files that exist. With `follow`, it continues with later ones.
 */
export async function* readLog(
  source: LogSource,
  options: LogOptions,
): AsyncGenerator<LogEntry[], void, void> {
  const { follow, fromByte, tail, signal, untilMs = Infinity } = options;
  const files = new LogFiles(source);
  // The watch starts before the file is opened, so that no replacement is missed.
  const changes = follow ? new ChangeSignal(source, signal, files) : undefined;
  const isWanted = (entry: Pick<LogEntry, "atMs" | "stream">) => matchesLogOptions(entry, options);
  try {
    let position = 0;
    if (fromByte === undefined) {
      files.openAll();
      if (tail !== undefined) position = await files.findTail(tail, isWanted);
    } else if (files.openNewest()) position = files.positionInNewest(fromByte);
    for (;;) {
      if (changes?.failure !== undefined) throw changes.failure;
      // Checked before reading, so that the last read starts after the container's exit.
      const isLast = changes === undefined || changes.ended;
      files.closeBefore(position);
      const chunk = await files.read(position, streamChunkBytes);
      if (chunk !== undefined) {
        position = chunk.next;
        countGarbage(chunk.records.length);
        const all = parseRecords(chunk.records);
        const lateAt = all.findIndex(({ atMs }) => atMs > untilMs);
        const entries = (lateAt < 0 ? all : all.slice(0, lateAt)).filter(isWanted);
        if (chunk.notice) yield [chunk.notice];
        if (entries.length > 0) yield entries;
        if (lateAt >= 0) return;
      }
      if (signal?.aborted) return;
      if (chunk !== undefined || (follow && files.openNewest())) continue;
      if (isLast || source.clock.now() > untilMs) return;
      await changes.next();
    }
  } finally {
    changes?.close();
    files.close();
  }
}

/** Whether the options select the entry by its stream and time. */
export function matchesLogOptions(
  entry: Pick<LogEntry, "atMs" | "stream">,
  options: LogOptions,
): boolean {
  const both = options.stdout !== true && options.stderr !== true;
  const streamWanted = both || options[entry.stream] === true;
  return streamWanted && (options.sinceMs === undefined || entry.atMs >= options.sinceMs);
}

/**
 * Wakes a follower when the log grows, the container exits or the caller aborts. Tells `files` of each new log file.
 */
export class ChangeSignal {
  readonly #clock: Clock;
  readonly #watcher: FSWatcher | undefined;
  #changed = false;
  #wake: (() => void) | undefined;
  ended = false;
  /** Why a new file could not be opened. */
  failure: unknown;

  constructor(source: LogSource, signal: AbortSignal | undefined, files: LogFiles) {
    this.#clock = source.clock;
    const name = basename(source.path);
    let isReplacing = false;
    try {
      // Watches the folder, because a full log file is replaced by a new one.
      this.#watcher = watch(dirname(source.path), (event, changed) => {
        isReplacing ||= changed === `${name}.tmp`; // conmon renames this file to replace the log.
        if (changed !== name) return;
        if (event === "rename") {
          try {
            files.onChanged(isReplacing);
          } catch (error) {
            this.failure = error;
          }
          isReplacing = false;
        }
        this.#notify();
      });
      this.#watcher.on("error", () => {}); // Polling still finds changes.
    } catch {
      this.#watcher = undefined;
    }
    void source.ended.then(
      () => this.#end(),
      () => this.#end(),
    );
    signal?.addEventListener("abort", () => this.#notify(), { once: true });
  }

  async next(): Promise<void> {
    if (!this.#changed) {
      await new Promise<void>((resolve) => {
        const timer = this.#clock.setTimer(pollMs, resolve);
        this.#wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#wake = undefined;
    this.#changed = false;
  }

  close(): void {
    this.#watcher?.close();
  }

  #end(): void {
    this.ended = true;
    this.#notify();
  }

  #notify(): void {
    this.#changed = true;
    this.#wake?.();
  }
}
