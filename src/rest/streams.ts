import type { Readable } from "node:stream";
import { errorMessage } from "../base/errors.ts";
import { countGarbage } from "../base/young-garbage.ts";

/** The content type of output in frames (see `frame`), since API 1.42. */
export const multiplexedType = "application/vnd.docker.multiplexed-stream";
/** The content type of plain output, as from a terminal, and of all output before API 1.42. */
const rawType = "application/vnd.docker.raw-stream";

/**
 * Content type of a container's output. Since API 1.42 there is a type for framed output, which is used without a
 * terminal.
 */
export function outputType(request: { readonly apiVersion: number }, tty: boolean): string {
  return !tty && request.apiVersion >= 42 ? multiplexedType : rawType;
}

/** The stream of a frame. "system-error" carries an error of the daemon instead of output. */
export type FrameStream = "stdin" | "stdout" | "stderr" | "system-error";
const streamNumber = { stdin: 0, stdout: 1, stderr: 2, "system-error": 3 } as const;

export const frameHeadBytes = 8;

/** Encodes a frame: stream number, three zero bytes, big-endian length and data (Docker API, "attach"). */
export function frame(stream: FrameStream, data: Uint8Array): Buffer {
  const header = Buffer.alloc(frameHeadBytes);
  writeFrameHead(header, 0, stream, data.length);
  return Buffer.concat([header, data]);
}

/** Writes what precedes the data of a frame. */
export function writeFrameHead(to: Buffer, at: number, stream: FrameStream, length: number): void {
  to.writeUInt32LE(streamNumber[stream], at);
  to.writeUInt32BE(length, at + 4);
}

/** A line of JSON that ends with CR LF, like Docker's progress messages. */
export function jsonLine(value: unknown): string {
  return `${JSON.stringify(value)}\r\n`;
}

/** The timestamp of a log line: RFC 3339 in UTC, always with nine fractional digits. */
export function logTimestamp(seconds: number, nanos: number): string {
  const whole = new Date(seconds * 1000).toISOString().slice(0, "YYYY-MM-DDTHH:MM:SS".length);
  return `${whole}.${String(nanos).padStart(9, "0")}Z`;
}

/** The attributes of a log line: "a=1,b=2", sorted and escaped. */
export function logDetails(attributes: Readonly<Record<string, string>>): string {
  return Object.entries(attributes)
    .map(([key, value]) => `${encodeURIComponent(key)}=${encodeURIComponent(value)}`)
    .sort((a, b) => (a < b ? -1 : 1))
    .join(",");
}

/**
 * Passes `source` through. If it fails, the last chunk is `toChunk(message)`, so that the client sees the error. Once
 * `signal` is aborted the client has gone, and the error is ignored.
 */
export async function* withErrorLine<T>(
  source: AsyncIterable<T>,
  toChunk: (message: string) => T,
  signal: AbortSignal,
): AsyncGenerator<T, void, void> {
  try {
    for await (const chunk of source) yield chunk;
  } catch (error) {
    if (!signal.aborted) yield toChunk(errorMessage(error));
  }
}

/** Merges sources in order of arrival. It ends when all have ended, and fails when one fails. */
export async function* mergeIterables<T>(
  sources: readonly AsyncIterable<T>[],
): AsyncGenerator<T, void, void> {
  const iterators = sources.map((source) => source[Symbol.asyncIterator]());
  // With `Promise.race`, the promise of a silent source would keep every value of the others in memory.
  const arrived: { iterator: AsyncIterator<T>; next: Promise<IteratorResult<T>> }[] = [];
  let wake = (): void => {};
  const advance = (iterator: AsyncIterator<T>): void => {
    const next = iterator.next();
    const arrive = (): void => {
      arrived.push({ iterator, next });
      wake();
    };
    next.then(arrive, arrive);
  };
  try {
    for (const iterator of iterators) advance(iterator);
    for (let open = iterators.length; open > 0;) {
      const first = arrived.shift();
      if (first === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        continue;
      }
      const result = await first.next;
      if (result.done === true) open -= 1;
      else {
        advance(first.iterator);
        yield result.value;
      }
    }
  } finally {
    // `return` is not awaited: a generator that waits for its next value would first wait for that value.
    for (const iterator of iterators) void iterator.return?.()?.catch(() => undefined);
  }
}

/** Merges the output streams of a process into frames, or into plain bytes with `raw`. */
export async function* frameOutputs(
  stdout: Readable | undefined,
  stderr: Readable | undefined,
  raw: boolean,
): AsyncGenerator<Uint8Array, void, void> {
  const sources = [
    ...(stdout === undefined ? [] : [outputChunks(stdout, "stdout", raw)]),
    ...(stderr === undefined ? [] : [outputChunks(stderr, "stderr", raw)]),
  ];
  yield* mergeIterables(sources);
}

async function* outputChunks(
  source: Readable,
  stream: FrameStream,
  raw: boolean,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of source) {
    const bytes = Buffer.isBuffer(chunk) ? chunk : Buffer.from(String(chunk));
    yield raw ? bytes : frame(stream, bytes);
    countGarbage(raw ? bytes.length : 2 * bytes.length); // A frame is a copy.
  }
}
