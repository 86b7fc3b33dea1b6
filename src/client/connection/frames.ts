import type { Readable } from "node:stream";

export interface Frame {
  readonly stream: "stdout" | "stderr";
  readonly data: Buffer;
}

/**
 * Splits a stream into frames with 8-byte headers (Docker API, "attach"). With `raw`, each chunk is one frame of
 * standard output.
 */
export async function* frames(body: Readable, raw: boolean): AsyncGenerator<Frame, void, void> {
  for await (const batch of frameBatches(body, raw)) yield* batch;
}

/** Like `frames`, but yields all frames that have arrived together, which is much faster for small ones. */
export async function* frameBatches(
  body: Readable,
  raw: boolean,
): AsyncGenerator<Frame[], void, void> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of body as AsyncIterable<Buffer>) {
    if (raw) {
      yield [{ stream: "stdout", data: chunk }];
      continue;
    }
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const batch: Frame[] = [];
    let at = 0;
    while (at + 8 <= bytes.length) {
      const end = at + 8 + bytes.readUInt32BE(at + 4);
      if (end > bytes.length) break;
      const [stream, data] = [bytes[at], bytes.subarray(at + 8, end)];
      at = end;
      // Stream 3 carries an error of the daemon, after which the log is incomplete.
      if (stream === 3) {
        yield batch;
        throw new Error(`error from daemon in stream: ${data.toString().trim()}`);
      }
      batch.push({ stream: stream === 1 ? "stdout" : "stderr", data });
    }
    rest = bytes.subarray(at);
    yield batch;
  }
}
