import { isAscii } from "node:buffer";
import type { MatchContext } from "../../../api/syntax/log-pattern.ts";
import { HeadParser, type LogEntry } from "../log-parser.ts";
import type { ChunkBuffers } from "./chunk-buffers.ts";
import { admitLine, type ContextWindow, emptyWindow } from "./context-window.ts";

/** A longer line is searched in parts of this size, and is output starting at the first matching part. */
const lineBytesMax = 2 ** 20;
/** The overlap between consecutive parts, so that a match across the boundary is found. */
const overlapBytes = 4096;
/** Finds partial records, which must never be skipped, since a match may span several of them. */
const partialRecordTag = /P /g;

export interface Pattern {
  readonly matches: (text: string) => boolean;
  /**
   * Cheap global regexes, at least one of which hits the raw bytes of every matching line. Undefined if unavailable.
   */
  readonly prefilters: readonly RegExp[] | undefined;
}

export interface Line extends Omit<LogEntry, "data"> {
  /** latin1, one character per byte. Strings are cheaper to pass between threads than buffers. */
  readonly bytes: string;
  /** An earlier part of this very long line has matched. */
  readonly hasMatched?: boolean;
}

/** The unterminated line of each stream, carried over between chunks. */
export type PartialLines = Record<LogEntry["stream"], Line | undefined>;

/** What a line must satisfy besides the pattern. */
export interface Criteria {
  readonly streams: readonly LogEntry["stream"][];
  readonly sinceMs: number;
  readonly untilMs: number;
}

export interface ChunkFilterJob extends Criteria {
  /** Complete log records. Undefined at the end of the log, which flushes the partial lines. */
  readonly chunk: Uint8Array | undefined;
  readonly partialLines: PartialLines;
  readonly context?: MatchContext | undefined;
  readonly window?: ContextWindow<Line> | undefined;
  readonly onlyCounts: boolean;
}

export interface ChunkFilterResult {
  readonly lines: Line[];
  /** The number of matches. */
  readonly count: number;
  readonly partialLines: PartialLines;
  readonly window: ContextWindow<Line>;
}

export interface SkipJob extends Criteria {
  readonly fd: number;
  readonly offset: number;
}

/** Filters the chunks of one search. */
export interface ChunkFilter {
  readonly hasPattern: boolean;
  readonly context?: MatchContext | undefined;
  readonly buffers: ChunkBuffers;
  filterChunk(job: ChunkFilterJob): Promise<ChunkFilterResult>;
  /** Resolves with the offset at which filtering must resume (`skip-chunks.ts`). */
  skipChunks(job: SkipJob): Promise<number>;
}

/**
 * Returns the matching lines that end in a chunk, with their context. Every line's timestamp is checked, because the
 * clock may have jumped.
 */
export function filterChunk(job: ChunkFilterJob, pattern?: Pattern): ChunkFilterResult {
  const { matches, prefilters } = pattern ?? {};
  const { chunk, streams, sinceMs, untilMs, context, onlyCounts } = job;
  const window = job.window ? structuredClone(job.window) : emptyWindow<Line>();
  const found = { lines: [] as Line[], count: 0, partialLines: { ...job.partialLines }, window };
  const emitIfMatching = (line: Line, ending: string, isAsciiOnly = false): boolean => {
    if (line.atMs < sinceMs || line.atMs > untilMs || !streams.includes(line.stream)) return false;
    const isMatch =
      !matches || line.hasMatched || matches(isAsciiOnly ? line.bytes : decoded(line));
    // An unfinished part of a very long line is no line of its own.
    const isNeighbour = context && (ending !== "" || chunk === undefined);
    if (!isMatch && !isNeighbour) return false;
    if (isMatch) found.count += 1;
    const whole = { ...line, bytes: line.bytes + ending };
    // While matches are only counted, the window holds the latest lines, whether or not they match.
    if (context) found.lines.push(...admitLine(window, context, whole, isMatch && !onlyCounts));
    else if (!onlyCounts) found.lines.push(whole);
    return isMatch;
  };
  if (chunk === undefined) {
    for (const line of Object.values(job.partialLines)) if (line?.bytes) emitIfMatching(line, "");
    return found;
  }
  const isAsciiOnly = isAscii(chunk);
  const records = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
  const text = records.toString("latin1");
  const nextCandidate = prefilters && candidateFinder(text, [partialRecordTag, ...prefilters]);
  const skipToCandidate = (offset: number): number => {
    // While a line is unfinished, any record may continue it, so none can be skipped.
    const hasPartialLine = found.partialLines.stdout || found.partialLines.stderr;
    if (!nextCandidate || hasPartialLine) return offset;
    if (!context) return nextCandidate(offset);
    // A record of a stream that is left out would take the place of a line of context.
    if (window.afterLeft > 0 || streams.length < 2) return offset;
    return recordsBefore(text, nextCandidate(offset), context.before, offset);
  };
  forEachRecord(records, text, skipToCandidate, (part, isEnd) => {
    const start = found.partialLines[part.stream];
    const line = start ? { ...start, bytes: start.bytes + part.bytes } : part;
    found.partialLines[part.stream] = isEnd ? undefined : line;
    if (isEnd) emitIfMatching(line, "\n", isAsciiOnly && !start);
    else if (line.bytes.length > lineBytesMax) {
      const hasMatched = emitIfMatching(line, "");
      const bytes = hasMatched ? "" : line.bytes.slice(-overlapBytes);
      found.partialLines[part.stream] = { ...line, bytes, hasMatched };
    }
  });
  return found;
}

/** The offset of the record that is `count` records before the one at `end`, but not less than `start`. */
function recordsBefore(text: string, end: number, count: number, start: number): number {
  let offset = end;
  for (let left = count; left > 0 && offset > start; left -= 1)
    offset = offset < 2 ? 0 : text.lastIndexOf("\n", offset - 2) + 1;
  return offset;
}

function decoded({ bytes }: Line): string {
  return Buffer.from(bytes, "latin1").toString();
}

/**
 * Returns a function that advances a record offset to the next record with a prefilter hit, or to the end of the text.
 */
function candidateFinder(text: string, prefilters: readonly RegExp[]): (offset: number) => number {
  const nextHits = prefilters.map((regex) => ({ regex, index: -1 }));
  return (offset) => {
    let nearest = text.length;
    for (const hit of nextHits) {
      if (hit.index < offset) {
        hit.regex.lastIndex = offset;
        hit.index = hit.regex.exec(text)?.index ?? text.length;
      }
      nearest = Math.min(nearest, hit.index);
    }
    const recordStart = text.lastIndexOf("\n", nearest - 1) + 1;
    return Math.max(offset, recordStart);
  };
}

// Unlike `parseRecords`, this makes no buffers. Damaged records are skipped.
function forEachRecord(
  chunk: Buffer,
  text: string,
  skipToCandidate: (offset: number) => number,
  onRecord: (part: Line, isEnd: boolean) => void,
): void {
  const heads = new HeadParser();
  for (let nextRecordAt = 0; ;) {
    const offset = skipToCandidate(nextRecordAt);
    const end = text.indexOf("\n", offset);
    if (end < 0) return;
    nextRecordAt = end + 1;
    const head = heads.parse(chunk, offset);
    if (head === undefined) continue;
    const { atMs, nanos, stream } = head;
    onRecord({ atMs, nanos, stream, bytes: text.slice(offset + head.length, end) }, head.isEnd);
  }
}
