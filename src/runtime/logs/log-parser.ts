/** A line of a container's output, or a part of a long line. Only the end of a line has a "\n". */
export interface LogEntry {
  readonly atMs: number;
  /** Nanoseconds within the second, 0 to 999,999,999, including the milliseconds of `atMs`. */
  readonly nanos: number;
  readonly stream: "stdout" | "stderr";
  readonly data: Uint8Array;
  /** A search returns the line only because it is next to a match. */
  readonly isContext?: boolean;
  /** Not the container's output: the line tells the reader that it has missed some. */
  readonly isNotice?: boolean;
}

/** What precedes the text of a record in conmon's k8s-file format, "TIME STREAM F|P TEXT". */
export interface RecordHead extends Pick<LogEntry, "atMs" | "nanos" | "stream"> {
  /** True for "F", which ends a line of output. "P" marks a partial one. */
  readonly isEnd: boolean;
  readonly length: number;
}

/** No head is longer. */
export const headLengthMax = 64;
const newline = 0x0a;

const [fractionAt, digitZero] = ["2026-11-21T06:57:14.".length, 0x30];
const headPattern = /^([\dT:-]{19})\.(\d{1,9})(Z|[+-]\d\d:\d\d) std(out|err) ([FP]) /;

/** What the heads of neighbouring records mostly share: all but the fraction of a second. */
interface HeadShape extends Pick<RecordHead, "stream" | "isEnd"> {
  readonly text: string;
  readonly fractionEnd: number;
  readonly secondMs: number;
}

/** Parses the heads of records, such as "2026-11-21T06:57:14.797810109+00:00 stdout F ". */
export class HeadParser {
  #shape: HeadShape | undefined;

  /** Undefined when the record at `offset` is damaged. */
  parse(bytes: Buffer, offset: number): RecordHead | undefined {
    const head = this.#shape && headOfShape(this.#shape, bytes, offset);
    if (head !== undefined) return head;
    this.#shape = shapeOf(bytes.toString("latin1", offset, offset + headLengthMax));
    return this.#shape && headOfShape(this.#shape, bytes, offset);
  }
}

/** The entries of the complete, undamaged records in `chunk`. They share its memory. */
export function parseRecords(chunk: Buffer): LogEntry[] {
  const heads = new HeadParser();
  const entries: LogEntry[] = [];
  for (let at = 0, end = 0; at < chunk.length; at = end + 1) {
    end = chunk.indexOf(newline, at);
    if (end < 0) break;
    const head = heads.parse(chunk, at);
    if (head === undefined) continue;
    const data = chunk.subarray(at + head.length, head.isEnd ? end + 1 : end);
    entries.push({ atMs: head.atMs, nanos: head.nanos, stream: head.stream, data });
  }
  return entries;
}

/** Splits a stream of bytes into lines without their newlines. An incomplete line is kept for the next call. */
export class LineSplitter {
  #rest: Buffer = Buffer.alloc(0);

  push(chunk: Uint8Array): Buffer[] {
    const all = this.#rest.length === 0 ? Buffer.from(chunk) : Buffer.concat([this.#rest, chunk]);
    const lines: Buffer[] = [];
    let from = 0;
    for (;;) {
      const end = all.indexOf(newline, from);
      if (end < 0) break;
      lines.push(all.subarray(from, end));
      from = end + 1;
    }
    this.#rest = Buffer.from(all.subarray(from));
    return lines;
  }
}

function shapeOf(start: string): HeadShape | undefined {
  const [text, second, fraction = "", zone, name, tag] = headPattern.exec(start) ?? [];
  const secondMs = Date.parse(`${second}${zone}`);
  if (text === undefined || Number.isNaN(secondMs)) return undefined;
  const stream = name === "out" ? "stdout" : "stderr";
  return { text, fractionEnd: fractionAt + fraction.length, secondMs, stream, isEnd: tag === "F" };
}

/** Undefined if the record has another shape. Several times faster than the pattern. */
function headOfShape(shape: HeadShape, bytes: Buffer, offset: number): RecordHead | undefined {
  const { text, fractionEnd, secondMs, stream, isEnd } = shape;
  let nanos = 0;
  for (let at = 0; at < text.length; at += 1) {
    const byte = bytes[offset + at] ?? 0;
    if (at < fractionAt || at >= fractionEnd) {
      if (byte !== text.charCodeAt(at)) return undefined;
    } else if (byte < digitZero || byte > digitZero + 9) return undefined;
    else nanos = 10 * nanos + byte - digitZero;
  }
  for (let digits = fractionEnd - fractionAt; digits < 9; digits += 1) nanos *= 10;
  return { atMs: secondMs + Math.floor(nanos / 1e6), nanos, stream, isEnd, length: text.length };
}
