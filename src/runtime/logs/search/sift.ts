import { isAscii } from "node:buffer";
import type { LogEntry } from "../log-parser.ts";

/** A longer line is searched in parts of this size, and is passed on from the first part that matches. */
const lineBytesMax = 2 ** 20;
/** So much of such a part is searched again with the next one. */
const overlapBytes = 4096;
/** The start of a record in conmon's format. */
const headForm = /(.{19})\.(\d{1,9})(Z|[+-]\d\d:\d\d) std(out|err) ([FP]) /y;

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
  sift(job: SiftJob): Promise<Sifted>;
}

/** Pure: the wanted lines that end in a chunk. Each is judged by its own time, because a clock may have jumped. */
export function sift(job: SiftJob, matches?: (text: string) => boolean): Sifted {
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
  forEachRecord(chunk, (part, isEnd) => {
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

// Unlike `parseLogLine`, this makes no buffers, and parses a date only once for each second. Damaged records are skipped.
function forEachRecord(chunk: Uint8Array, take: (part: Line, isEnd: boolean) => void): void {
  const text = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1");
  const head = new RegExp(headForm);
  let second = "";
  let secondMs = Number.NaN;
  for (let at = 0, end = text.indexOf("\n"); end >= 0; at = end + 1, end = text.indexOf("\n", at)) {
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
