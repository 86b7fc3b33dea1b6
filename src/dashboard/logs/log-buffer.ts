/** Older lines are dropped. */
export const linesMax = 2000;
/** Longer lines are cut. */
const lineBytesMax = 4096;
const headerBytes = 8;
const colours = new RegExp(`${String.fromCharCode(27)}\\[[0-9;?]*[a-zA-Z]`, "g");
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
    const line = this.#decoder.decode(data.subarray(0, lineBytesMax));
    const [, time = "", taskId = "", rest = line] =
      /^(\S+) \S*task\.id=(\w+)\S* (.*)/s.exec(line) ?? [];
    const text =
      rest.replace(colours, "").replace(innerPrefix, "").trimEnd() +
      (data.length > lineBytesMax ? "…" : "");
    this.#count += 1;
    this.#lines.push({ key: this.#count, time, taskId, isStderr, text });
  }
}
