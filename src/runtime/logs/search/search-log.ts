import { streamChunkBytes } from "../../../base/young-garbage.ts";
import { LogFiles, type LogSource } from "../log-files.ts";
import type { LogEntry } from "../log-parser.ts";
import { ChangeSignal, type LogOptions } from "../log-reader.ts";
import { type ContextWindow, emptyWindow } from "./context-window.ts";
import type {
  ChunkFilter,
  ChunkFilterResult,
  Criteria,
  Line,
  PartialLines,
} from "./filter-chunk.ts";

/** For `tail`, a position is not checkpointed if it carries a longer partial line. The previous checkpoint is used. */
const checkpointBytesMax = 1024;

/** A position between two records, with the state needed to resume from it. */
interface ScanPosition {
  /** A position of `LogFiles`. */
  readonly at: number;
  readonly partialLines: PartialLines;
  readonly window: ContextWindow<Line>;
}

/** A part of the log, and the number of its matches. */
interface Segment {
  readonly from: ScanPosition;
  count: number;
}

/** Yields, in batches, the lines that match the pattern and time range. `tail` counts only matching lines. */
export async function* searchLog(
  source: LogSource,
  options: LogOptions,
  filter: ChunkFilter,
): AsyncGenerator<LogEntry[], void, void> {
  const { follow, signal, tail, untilMs = Infinity } = options;
  const files = new LogFiles(source);
  const changes = follow ? new ChangeSignal(source, signal, files) : undefined;
  const scan = new Scan(files, options, filter);
  try {
    files.openAll();
    if (tail === 0) await scan.skipAll();
    else if (tail !== undefined && filter.context) await scan.seekLastMatches(tail, !follow);
    else if (tail !== undefined) yield* scan.lastMatches(tail, !follow);
    if (tail !== undefined && !follow && (tail === 0 || !filter.context)) return;
    while (!signal?.aborted) {
      if (changes?.failure !== undefined) throw changes.failure;
      // Checked before reading, so that the last pass starts after the container's exit.
      const isLast = changes === undefined || changes.ended || source.clock.now() > untilMs;
      if (follow) files.openNewest();
      yield* scan.toEnd();
      if (isLast) return yield* scan.batchesOf(await scan.unfinished());
      await changes.next();
    }
  } finally {
    scan.release();
    changes?.close();
    files.close();
  }
}

/** Goes through the files of a log, and holds one chunk at a time. */
class Scan {
  readonly #files: LogFiles;
  readonly #filter: ChunkFilter;
  readonly #criteria: Criteria;
  /** Held until the chunk's lines are consumed, so a slow client applies backpressure to all logs in the search. */
  #buffer: Buffer | undefined;
  #position = startAt(0);
  /** The notices of gaps that the reader has not got yet. */
  readonly #notices: LogEntry[] = [];

  constructor(files: LogFiles, options: LogOptions, filter: ChunkFilter) {
    const { sinceMs = -Infinity, untilMs = Infinity, stdout, stderr } = options;
    const both = ["stdout", "stderr"] as const;
    const streams = stdout || stderr ? both.filter((name) => options[name]) : both;
    this.#files = files;
    this.#filter = filter;
    this.#criteria = { streams, sinceMs, untilMs };
  }

  release(): void {
    if (this.#buffer) this.#filter.buffers.release(this.#buffer);
    this.#buffer = undefined;
  }

  async skipAll(): Promise<void> {
    this.#position = startAt(await this.#files.findTail(0, () => true));
  }

  async *toEnd(): AsyncGenerator<LogEntry[]> {
    for (;;) {
      this.#files.closeBefore(this.#position.at);
      const found = await this.#step(false);
      if (found === undefined) return;
      yield* this.batchesOf(found.lines);
    }
  }

  async unfinished(): Promise<Line[]> {
    return (await this.#filterChunk(undefined, false)).lines;
  }

  /** One batch with the pending notices and the lines, or none if it would be empty. */
  batchesOf(lines: readonly Line[]): LogEntry[][] {
    const batch = [...this.#notices.splice(0), ...lines.map(entryOf)];
    return batch.length > 0 ? [batch] : [];
  }

  /**
   * Yields the last `count` matches without buffering them: one pass counts, a second rereads the relevant segments.
   */
  async *lastMatches(count: number, withUnfinished: boolean): AsyncGenerator<LogEntry[]> {
    const { segments, total } = await this.#findLastSegments(count);
    const end = this.#position;
    const rest = withUnfinished ? (await this.unfinished()).slice(-count) : [];
    // The segments may hold more matches than requested. That many are dropped from the start.
    let surplus = Math.max(0, total + rest.length - count);
    yield* this.batchesOf([]);
    for (const segment of segments) {
      this.#position = segment.from;
      for (let left = segment.count; left > 0;) {
        const found = await this.#step(false);
        if (found === undefined) break;
        if (this.#notices.length > 0) {
          // The counts do not hold after a gap, so all later matches are yielded.
          yield* this.batchesOf(found.lines);
          yield* this.toEnd();
          return yield* this.batchesOf(withUnfinished ? await this.unfinished() : []);
        }
        const lines = found.lines.slice(0, left);
        yield* this.batchesOf(lines.slice(surplus));
        surplus = Math.max(0, surplus - lines.length);
        left -= lines.length;
      }
    }
    this.#position = end;
    yield* this.batchesOf(rest);
  }

  /** Moves to where reading on yields the last `count` matches. Their context may be in segments without a match. */
  async seekLastMatches(count: number, withUnfinished: boolean): Promise<void> {
    const { segments, total } = await this.#findLastSegments(count);
    const unfinished = withUnfinished ? (await this.#filterChunk(undefined, true)).count : 0;
    const from = segments[0]?.from ?? this.#position;
    const surplus = Math.max(0, total + unfinished - count);
    this.#position = { ...from, window: { ...from.window, surplus } };
  }

  async #findLastSegments(count: number): Promise<{ segments: Segment[]; total: number }> {
    const segments: Segment[] = [];
    let current: Segment = { from: this.#position, count: 0 };
    let total = 0;
    for (let found = await this.#step(true); found; found = await this.#step(true)) {
      if (current.count === 0 && found.count > 0) segments.push(current);
      current.count += found.count;
      total += found.count;
      // Drop the oldest segments while the others still have enough matches.
      while (total - (segments[0]?.count ?? 0) >= count) total -= segments.shift()?.count ?? 0;
      const canCheckpoint = Object.values(found.partialLines).every(
        (line) => !line || line.bytes.length <= checkpointBytesMax,
      );
      // Clone the position, since a partial line is a string slice that would keep its whole chunk alive.
      if (canCheckpoint) current = { from: structuredClone(this.#position), count: 0 };
    }
    return { segments, total };
  }

  /**
   * Filters the next chunk. With `onlyCounts`, matches are counted but not returned. Returns undefined at the end of
   * the log.
   */
  async #step(onlyCounts: boolean): Promise<ChunkFilterResult | undefined> {
    this.release();
    const buffer = await this.#filter.buffers.acquire();
    this.#buffer = buffer;
    const chunk = await this.#files.read(this.#position.at, streamChunkBytes, buffer);
    if (chunk === undefined) return void this.release();
    const { records, next, notice } = chunk;
    if (notice) {
      if (notice.atMs >= this.#criteria.sinceMs) this.#notices.push(notice);
      this.#position = startAt(this.#position.at); // No line or context continues across a gap.
    }
    // Copy small chunks, because posting a subarray to the thread would clone the entire underlying buffer.
    const isSmall = records.length < streamChunkBytes / 2;
    const found = await this.#filterChunk(isSmall ? new Uint8Array(records) : records, onlyCounts);
    this.#position = { at: next, partialLines: found.partialLines, window: found.window };
    if (found.count === 0 && !isSmall) await this.#skipChunks();
    return found;
  }

  /** Lets the search's thread read on by itself, since handing it a chunk takes longer than filtering one. */
  async #skipChunks(): Promise<void> {
    const { partialLines } = this.#position;
    if (partialLines.stdout || partialLines.stderr) return;
    if (this.#filter.context) return; // The skipped lines may be the context of a match.
    const at = await this.#files.skip(this.#position.at, (fd, offset) =>
      this.#filter.skipChunks({ ...this.#criteria, fd, offset }),
    );
    this.#position = { ...this.#position, at };
  }

  #filterChunk(chunk: Uint8Array | undefined, onlyCounts: boolean): Promise<ChunkFilterResult> {
    return this.#filter.filterChunk({
      ...this.#criteria,
      chunk,
      partialLines: this.#position.partialLines,
      context: this.#filter.context,
      window: this.#position.window,
      onlyCounts,
    });
  }
}

function startAt(at: number): ScanPosition {
  return { at, partialLines: { stdout: undefined, stderr: undefined }, window: emptyWindow() };
}

function entryOf({ atMs, nanos, stream, bytes, isContext }: Line): LogEntry {
  return {
    atMs,
    nanos,
    stream,
    data: Buffer.from(bytes, "latin1"),
    ...(isContext && { isContext }),
  };
}
