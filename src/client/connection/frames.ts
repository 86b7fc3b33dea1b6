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
  let rest = Buffer.alloc(0);
  for await (const chunk of body) {
    if (raw) {
      yield { stream: "stdout", data: chunk as Buffer };
      continue;
    }
    rest = Buffer.concat([rest, chunk as Buffer]);
    while (rest.length >= 8) {
      const size = rest.readUInt32BE(4);
      if (rest.length < 8 + size) break;
      const [stream, data] = [rest[0], rest.subarray(8, 8 + size)];
      rest = rest.subarray(8 + size);
      // Stream 3 carries an error of the daemon, after which the log is incomplete.
      if (stream === 3) throw new Error(`error from daemon in stream: ${data.toString().trim()}`);
      yield { stream: stream === 1 ? "stdout" : "stderr", data };
    }
  }
}
