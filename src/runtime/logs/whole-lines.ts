import type { LogSource } from "./log-files.ts";
import type { LogEntry } from "./log-parser.ts";
import { type LogOptions, readLog } from "./log-reader.ts";
import type { ChunkFilter } from "./search/filter-chunk.ts";
import { searchLog } from "./search/search-log.ts";

/** As in Docker, a longer line is passed on in parts of this size. */
const lineBytesMax = 16 * 1024;
const newline = 0x0a;

export interface LineOptions extends LogOptions {
  /** Filters lines before `tail` is applied. Without a search, `tail` ignores `untilMs`, as in Docker. */
  readonly search?: ChunkFilter | undefined;
}

/**
 * Reassembles lines from partial entries, using the first part's timestamp. conmon logs one entry per write, and
 * programs such as unbuffered Python use several writes per line.
 */
export class LineJoiner {
  readonly #partialLines = new Map<LogEntry["stream"], LogEntry>();

  /** Returns the lines that the entries complete. */
  pushAll(entries: readonly LogEntry[]): LogEntry[] {
    const lines: LogEntry[] = [];
    for (const entry of entries) {
      const { data } = entry;
      const isWhole = data.length <= lineBytesMax && data[data.length - 1] === newline;
      if (isWhole && this.#partialLines.size === 0) lines.push(entry);
      else lines.push(...this.push(entry));
    }
    return lines;
  }

  /** Returns the lines that `entry` completes. */
  push(entry: LogEntry): LogEntry[] {
    if (entry.isNotice) return [...this.#endAtGap(), entry];
    const start = this.#partialLines.get(entry.stream);
    this.#partialLines.delete(entry.stream);
    const first = start ?? entry;
    let data = start ? Buffer.concat([start.data, entry.data]) : entry.data;
    const isEnded = data.at(-1) === newline;
    const lines: LogEntry[] = [];
    const partBytesMax = isEnded ? lineBytesMax + 1 : lineBytesMax; // The newline does not count.
    while (data.length > partBytesMax) {
      lines.push({ ...first, data: data.subarray(0, lineBytesMax) });
      data = data.subarray(lineBytesMax);
    }
    if (isEnded) lines.push({ ...first, data });
    else if (data.length > 0) this.#partialLines.set(entry.stream, { ...first, data });
    return lines;
  }

  /** The lines that have no end yet. */
  unfinished(): LogEntry[] {
    return [...this.#partialLines.values()];
  }

  // What follows a gap does not continue the lines before it.
  #endAtGap(): LogEntry[] {
    const lines = this.unfinished();
    this.#partialLines.clear();
    return lines.map((line) => ({ ...line, data: Buffer.concat([line.data, Buffer.of(newline)]) }));
  }
}

/** Like `readLog`, but with whole lines. Those that are unfinished at the end come last. */
export async function* readLines(
  source: LogSource,
  // `sinceMs` is applied after joining, because filtering entries could cut a line in two.
  { sinceMs = Number.NEGATIVE_INFINITY, search, ...options }: LineOptions,
): AsyncGenerator<LogEntry[], void, void> {
  const batches = search
    ? searchLog(source, { ...options, sinceMs }, search)
    : readLog(source, options);
  // Do not split long matching lines, since the other parts would look like false matches.
  if (search?.hasPattern) return yield* batches;
  const joiner = new LineJoiner();
  const isInRange = ({ atMs }: LogEntry) => atMs >= sinceMs;
  for await (const entries of batches) {
    const lines = joiner.pushAll(entries).filter(isInRange);
    if (lines.length > 0) yield lines;
  }
  const unfinished = joiner.unfinished().filter(isInRange);
  if (unfinished.length > 0) yield unfinished;
}
