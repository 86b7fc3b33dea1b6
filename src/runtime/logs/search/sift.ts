import { isAscii } from "node:buffer";
import type { LogEntry } from "../log-parser.ts";
import type { ChunkBuffers } from "./chunk-buffers.ts";

/** A longer line is searched in parts of this size, and is passed on from the first part that matches. */
const lineBytesMax = 2 ** 20;
/** So much of such a part is searched again with the next one. */
const overlapBytes = 4096;
/** The start of a record in conmon's format. */
const headForm = /(.{19})\.(\d{1,9})(Z|[+-]\d\d:\d\d) std(out|err) ([FP]) /y;
/** Each record that does not end its line has this. */
const partSign = /P /g;

export interface Pattern {
  readonly matches: (text: string) => boolean;
  /** Global expressions, one of which is found in the bytes of each line that matches. Undefined if none are known. */
  readonly signs: readonly RegExp[] | undefined;
}

export interface Line extends Omit<LogEntry, "data"> {
  /** One character for each byte. Strings pass between threads at less cost than buffers. */
  readonly bytes: string;
  /** An earlier part of this very long line has matched. */
  readonly hasMatched?: boolean;
}

/** The line of each stream whose end is still to come. */
export type Begun = Record<LogEntry["stream"], Line | undefined>;

export interface SiftJob {
  /** Whole records. Undefined at the end of the log, where the begun lines count as they are. */
  readonly chunk: Uint8Array | undefined;
  readonly begun: Begun;
  readonly streams: readonly LogEntry["stream"][];
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly onlyCounts: boolean;
}

export interface Sifted {
  readonly lines: Line[];
  readonly count: number;
  readonly begun: Begun;
}

/** Does the jobs of one search. */
export interface Sifter {
  readonly hasPattern: boolean;
  readonly buffers: ChunkBuffers;
  sift(job: SiftJob): Promise<Sifted>;
}

/** Pure: the wanted lines that end in a chunk. Each is judged by its own time, because a clock may have jumped. */
export function sift(job: SiftJob, pattern?: Pattern): Sifted {
  const { matches, signs } = pattern ?? {};
  const { chunk, streams, sinceMs, untilMs } = job;
  const found = { lines: [] as Line[], count: 0, begun: { ...job.begun } };
  const offer = (line: Line, ending: string, isPlain = false): boolean => {
    if (line.atMs < sinceMs || line.atMs > untilMs || !streams.includes(line.stream)) return false;
    if (matches && !line.hasMatched && !matches(isPlain ? line.bytes : decoded(line))) return false;
    found.count += 1;
    if (!job.onlyCounts) found.lines.push({ ...line, bytes: line.bytes + ending });
    return true;
  };
  if (chunk === undefined) {
    for (const line of Object.values(job.begun)) if (line?.bytes) offer(line, "");
    return found;
  }
  const isPlain = isAscii(chunk);
  const text = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1");
  const toSign = signs && signFinder(text, [partSign, ...signs]);
  const skip = (at: number) =>
    !toSign || found.begun.stdout || found.begun.stderr ? at : toSign(at);
  forEachRecord(text, skip, (part, isEnd) => {
    const start = found.begun[part.stream];
    const line = start ? { ...start, bytes: start.bytes + part.bytes } : part;
    found.begun[part.stream] = isEnd ? undefined : line;
    if (isEnd) offer(line, "\n", isPlain && !start);
    else if (line.bytes.length > lineBytesMax) {
      const hasMatched = offer(line, "");
      const bytes = hasMatched ? "" : line.bytes.slice(-overlapBytes);
      found.begun[part.stream] = { ...line, bytes, hasMatched };
    }
  });
  return found;
}

function decoded({ bytes }: Line): string {
  return Buffer.from(bytes, "latin1").toString();
}

/** The function leads from the start of a record to that of the next one with a sign, or to the end of the text. */
function signFinder(text: string, signs: readonly RegExp[]): (at: number) => number {
  const places = signs.map((sign) => ({ sign, index: -1 }));
  return (at) => {
    let nearest = text.length;
    for (const place of places) {
      if (place.index < at) {
        place.sign.lastIndex = at;
        place.index = place.sign.exec(text)?.index ?? text.length;
      }
      nearest = Math.min(nearest, place.index);
    }
    return Math.max(at, text.lastIndexOf("\n", nearest - 1) + 1);
  };
}

// Unlike `parseLogLine`, this makes no buffers, and parses a date only once for each second. Damaged records are skipped.
function forEachRecord(
  text: string,
  skip: (at: number) => number,
  take: (part: Line, isEnd: boolean) => void,
): void {
  const head = new RegExp(headForm);
  let second = "";
  let secondMs = Number.NaN;
  for (
    let at = skip(0), end = text.indexOf("\n", at);
    end >= 0;
    at = skip(end + 1), end = text.indexOf("\n", at)
  ) {
    head.lastIndex = at;
    const fields = head.exec(text);
    if (fields === null) continue;
    const { 1: time = "", 2: fraction = "", 3: zone, 4: name, 5: tag } = fields;
    if (time !== second) [second, secondMs] = [time, Date.parse(time + zone)];
    if (Number.isNaN(secondMs)) continue;
    const nanos = Number(fraction.padEnd(9, "0"));
    const stream = name === "out" ? "stdout" : "stderr";
    const bytes = text.slice(head.lastIndex, end);
    take({ atMs: secondMs + Math.floor(nanos / 1e6), nanos, stream, bytes }, tag === "F");
  }
}
