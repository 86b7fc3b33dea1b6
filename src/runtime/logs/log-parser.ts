/** A line of a container's output, or a part of a long line. Only the end of a line has a "\n". */
export interface LogEntry {
  readonly atMs: number;
  /** Nanoseconds within the second, 0 to 999,999,999, including the milliseconds of `atMs`. */
  readonly nanos: number;
  readonly stream: "stdout" | "stderr";
  readonly data: Uint8Array;
  /** A search returns the line only because it is next to a match. */
  readonly isContext?: boolean;
}

const space = 0x20;
const newline = 0x0a;

/**
 * Parses a line of conmon's k8s-file format ("TIME STREAM F|P TEXT", without the newline). "F" ends a line of output,
 * and "P" is a partial one. Undefined when the line is damaged.
 */
export function parseLogLine(line: Uint8Array): LogEntry | undefined {
  const timeEnd = line.indexOf(space);
  const streamEnd = line.indexOf(space, timeEnd + 1);
  const tagEnd = line.indexOf(space, streamEnd + 1);
  if (timeEnd < 0 || streamEnd < 0 || tagEnd < 0) return undefined;
  const text = (from: number, to: number) =>
    Buffer.from(line.subarray(from, to)).toString("latin1");
  const time = parseLogTime(text(0, timeEnd));
  const stream = text(timeEnd + 1, streamEnd);
  const tag = text(streamEnd + 1, tagEnd);
  if (time === undefined || (stream !== "stdout" && stream !== "stderr")) return undefined;
  const content = line.subarray(tagEnd + 1);
  // Copied, because the line is part of a buffer that will be reused.
  const data = tag === "F" ? Buffer.concat([content, Buffer.of(newline)]) : Buffer.from(content);
  return { ...time, stream, data };
}

/** Parses a time such as "2026-11-21T06:57:14.797810109+00:00". */
export function parseLogTime(text: string): { atMs: number; nanos: number } | undefined {
  const match = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.(\d{1,9})(Z|[+-]\d\d:\d\d)$/.exec(text);
  if (match === null) return undefined;
  const nanos = Number((match[2] ?? "").padEnd(9, "0"));
  const wholeSecondMs = Date.parse(`${match[1]}${match[3]}`);
  if (Number.isNaN(wholeSecondMs)) return undefined;
  return { atMs: wholeSecondMs + Math.floor(nanos / 1e6), nanos };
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
