import { read } from "node:fs";
import { promisify } from "node:util";
import { streamChunkBytes } from "../../../base/young-garbage.ts";
import { LogFiles } from "../log-files.ts";
import type { LogEntry } from "../log-parser.ts";
import { ChangeSignal, type LogOptions, type LogSource } from "../log-reader.ts";
import { findTail } from "../log-tail.ts";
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
const readFrom = promisify(read);

/** A position between two records, with the state needed to resume from it. */
interface ScanPosition {
  /** Undefined before the first file. */
  readonly fd: number | undefined;
  readonly offset: number;
  readonly partialLines: PartialLines;
  readonly window: ContextWindow<Line>;
}

/** A part of the log, and the number of its matches. */
interface Segment {
  readonly from: ScanPosition;
  count: number;
}

/** Yields the lines that match the pattern and time range. `tail` counts only matching lines. */
export async function* searchLog(
  source: LogSource,
  options: LogOptions,
  filter: ChunkFilter,
): AsyncGenerator<LogEntry, void, void> {
  const { follow, signal, tail, untilMs = Infinity } = options;
  const files = new LogFiles(source.path, source.onLost);
  const changes = follow ? new ChangeSignal(source, signal, () => files.openNewest()) : undefined;
  const scan = new Scan(files, options, filter);
  try {
    files.openNewest();
    files.openRotated();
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
      if (isLast) return yield* await scan.unfinished();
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
  #buffer: Uint8Array | undefined;
  #position: ScanPosition = {
    fd: undefined,
    offset: 0,
    partialLines: { stdout: undefined, stderr: undefined },
    window: emptyWindow(),
  };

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
    const { all } = this.#files;
    const { file, offset } = await findTail(all, 0, () => true);
    this.#position = { ...this.#position, fd: all[file], offset };
  }

  async *toEnd(): AsyncGenerator<LogEntry> {
    for (let found = await this.#step(false); found; found = await this.#step(false)) {
      // Close the files before the one that is being read.
      while (this.#files.all.indexOf(this.#position.fd ?? -1) > 0) this.#files.next();
      for (const line of found.lines) yield entryOf(line);
    }
  }

  async unfinished(): Promise<LogEntry[]> {
    return (await this.#filterChunk(undefined, false)).lines.map(entryOf);
  }

  /**
   * Yields the last `count` matches without buffering them: one pass counts, a second rereads the relevant segments.
   */
  async *lastMatches(count: number, withUnfinished: boolean): AsyncGenerator<LogEntry> {
    const { segments, total } = await this.#findLastSegments(count);
    const end = this.#position;
    const rest = withUnfinished ? (await this.unfinished()).slice(-count) : [];
    // The segments may hold more matches than requested. That many are dropped from the start.
    let surplus = Math.max(0, total + rest.length - count);
    for (const segment of segments) {
      this.#position = segment.from;
      for (let left = segment.count; left > 0;) {
        const lines = (await this.#step(false))?.lines.slice(0, left);
        if (lines === undefined) break;
        yield* lines.slice(surplus).map(entryOf);
        surplus = Math.max(0, surplus - lines.length);
        left -= lines.length;
      }
    }
    this.#position = end;
    yield* rest;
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
    for (;;) {
      const { fd = -1, offset } = this.#position;
      // Checked before reading: the end of a file is final only if the file had been replaced before.
      const isNewest = fd === this.#files.newest;
      const { bytesRead } = this.#files.all.includes(fd)
        ? await readFrom(fd, buffer, 0, streamChunkBytes, offset)
        : { bytesRead: 0 };
      const completeBytes = buffer.subarray(0, bytesRead).lastIndexOf(0x0a) + 1;
      if (completeBytes > 0 || bytesRead === streamChunkBytes) {
        // Copy small chunks, because posting a subarray to the thread would clone the entire underlying buffer.
        const isSmall = completeBytes < streamChunkBytes / 2;
        const chunk = isSmall ? buffer.slice(0, completeBytes) : buffer.subarray(0, completeBytes);
        const found = await this.#filterChunk(chunk, onlyCounts);
        // Records are shorter than a chunk, so a full chunk without a newline is corrupt, and is skipped.
        this.#position = {
          fd,
          offset: offset + (completeBytes || bytesRead),
          partialLines: found.partialLines,
          window: found.window,
        };
        if (found.count === 0 && bytesRead === streamChunkBytes) await this.#skipChunks(fd);
        return found;
      }
      const { all } = this.#files;
      if (isNewest || all.length === 0) break;
      // Move on to the next file. If `fd` is not among the open files, as at the start, that is the oldest one.
      this.#position = { ...this.#position, fd: all[all.indexOf(fd) + 1], offset: 0 };
    }
    this.release();
    return undefined;
  }

  /** Lets the search's thread read on by itself, since handing it a chunk takes longer than filtering one. */
  async #skipChunks(fd: number): Promise<void> {
    const { offset, partialLines } = this.#position;
    if (partialLines.stdout || partialLines.stderr || !this.#files.all.includes(fd)) return;
    if (this.#filter.context) return; // The skipped lines may be the context of a match.
    const skippedTo = await this.#filter.skipChunks({ ...this.#criteria, fd, offset });
    this.#position = { ...this.#position, offset: skippedTo };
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

function entryOf({ atMs, nanos, stream, bytes, isContext }: Line): LogEntry {
  return {
    atMs,
    nanos,
    stream,
    data: Buffer.from(bytes, "latin1"),
    ...(isContext && { isContext }),
  };
}
