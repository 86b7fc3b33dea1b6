import { plainText } from "./plain-text.ts";

/** Older lines are dropped. */
export const linesMax = 2000;
/** Longer lines are cut. */
const lineBytesMax = 4096;
const headerBytes = 8;
/** Without frames, a line that was written in parts has the time and the details before each part. */
const innerPrefix = /\d{4}-[\d:.T-]{24}Z com\.docker\.swarm\.\S+ /g;

export interface LogLine {
  readonly key: number;
  /** RFC 3339 with nine fractional digits, which sorts as text. */
  readonly time: string;
  readonly taskId: string;
  readonly isStderr: boolean;
  readonly text: string;
}

/** Keeps the newest lines of a service's log, which was requested with timestamps and details. */
export class LogBuffer {
  /** The error with which the daemon has ended the stream. */
  error: string | undefined;
  readonly #isFramed: boolean;
  readonly #decoder = new TextDecoder();
  /** The lines whose end has not arrived, by task and stream. */
  readonly #unfinished = new Map<string, { readonly line: LogLine; readonly raw: string }>();
  #lines: LogLine[] = [];
  #rest: Uint8Array = new Uint8Array();
  #count = 0;

  /** The log of tasks with a terminal has no frames. */
  constructor(tty: boolean) {
    this.#isFramed = !tty;
  }

  push(chunk: Uint8Array): void {
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    this.#rest = this.#isFramed ? this.#takeFrames(bytes) : this.#takeLines(bytes);
    if (this.#lines.length > 2 * linesMax) this.#trim();
  }

  /** The lines of all tasks, in the order of their times. */
  lines(): readonly LogLine[] {
    this.#trim();
    return [...this.#lines];
  }

  #trim(): void {
    this.#lines = this.#lines
      .sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)))
      .slice(-linesMax);
    for (const [source, { line }] of this.#unfinished) {
      if (!this.#lines.includes(line)) this.#unfinished.delete(source);
    }
  }

  #takeFrames(bytes: Uint8Array): Uint8Array {
    const view = new DataView(bytes.buffer);
    let at = 0;
    while (at + headerBytes <= bytes.length) {
      const end = at + headerBytes + view.getUint32(at + 4);
      if (end > bytes.length) break;
      const data = bytes.subarray(at + headerBytes, end);
      if (bytes[at] === 3) this.error = this.#decoder.decode(data).trim();
      else this.#add(data, bytes[at] === 2);
      at = end;
    }
    return bytes.subarray(at);
  }

  #takeLines(bytes: Uint8Array): Uint8Array {
    let at = 0;
    for (let end = bytes.indexOf(10); end >= 0; end = bytes.indexOf(10, at)) {
      this.#add(bytes.subarray(at, end), false);
      at = end + 1;
    }
    return bytes.subarray(at, at + lineBytesMax + 1);
  }

  #add(data: Uint8Array, isStderr: boolean): void {
    const part = this.#decoder.decode(data.subarray(0, lineBytesMax));
    const [, time = "", taskId = "", rest = part] =
      /^(\S+) \S*task\.id=(\w+)\S* (.*)/s.exec(part) ?? [];
    const source = `${taskId} ${isStderr}`;
    const start = this.#unfinished.get(source);
    const raw = joined(start?.raw ?? "", rest.replace(innerPrefix, ""), data.length > lineBytesMax);
    this.#count += 1;
    const line = { key: this.#count, time, taskId, isStderr, text: plainText(raw) };
    if (start !== undefined) this.#lines.splice(this.#lines.lastIndexOf(start.line), 1);
    this.#lines.push(line);
    if (this.#isFramed && data.at(-1) !== 10) this.#unfinished.set(source, { line, raw });
    else this.#unfinished.delete(source);
  }
}

// The null character, which is not shown, tells this mark from an ellipsis that the program wrote.
const cutMark = "…\0";

function joined(start: string, part: string, isPartCut: boolean): string {
  if (start.endsWith(cutMark) && !/\r./.test(part)) return start;
  // A progress bar would reach the limit unless its overwritten states were dropped.
  const text = (start + part).split("\r").slice(-3).join("\r");
  return isPartCut || text.length > lineBytesMax ? text.slice(0, lineBytesMax) + cutMark : text;
}
