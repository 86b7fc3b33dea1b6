import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import type { Duplex } from "node:stream";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, errorMessage, invalidArgument, isClusterError } from "../../base/errors.ts";
import { tryJson } from "../../base/json-field.ts";

/** A call fails when the client is silent for so long. */
const silenceMsMax = 600_000;
/** The bytes that a client may send ahead. HTTP/2's default of 64 KiB is slow on links with a delay. */
const windowBytes = 4 * 1024 * 1024;
/** A longer line fails the build. The longest has a Dockerfile and all secrets. */
const lineBytesMax = 8 * 1024 * 1024;

/** Makes calls on a connection on which the client is the server. */
export class ClientCalls {
  /** Aborted when the connection has closed. */
  readonly closed: AbortSignal;
  readonly #connection: ClientHttp2Session;
  readonly #clock: Clock;

  constructor(socket: Duplex, clock: Clock) {
    this.#clock = clock;
    this.#connection = connect("http://localhost", {
      createConnection: () => Object.assign(socket, { allowHalfOpen: false }),
      settings: { initialWindowSize: windowBytes },
    });
    const closed = new AbortController();
    const onEnd = (): void => closed.abort(new ClusterError("CANCELLED", "the client has left"));
    this.#connection.on("error", onEnd).once("close", onEnd);
    this.#connection.once("connect", () => {
      if (!this.#connection.destroyed) this.#connection.setLocalWindowSize(windowBytes);
    });
    this.closed = closed.signal;
  }

  /** Starts a call, which the caller must destroy. */
  open(path: string, name = ""): ClientHttp2Stream {
    const headers = { ":method": "POST", ":path": `${path}?${new URLSearchParams({ name })}` };
    return this.#connection.request(headers).on("error", () => {});
  }

  /** The response of a call. Throws CANCELLED if it breaks off. */
  async *chunks(call: ClientHttp2Stream): AsyncGenerator<Buffer, void> {
    const chunks: AsyncIterator<Buffer> = call[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await withDeadline(this.#clock, silenceMsMax, "the client", chunks.next());
        if (next.done === true) break;
        yield next.value;
      }
    } catch (cause) {
      if (isClusterError(cause)) throw cause;
      throw new ClusterError("CANCELLED", `the client has left: ${errorMessage(cause)}`, { cause });
    }
    // Node ends a response in the usual way when its connection closes.
    if (call.rstCode || this.#connection.destroyed)
      throw new ClusterError("CANCELLED", "the client has left");
  }

  /** The values of a response with JSON in each line. */
  async *values(call: ClientHttp2Stream): AsyncGenerator<unknown, void> {
    let parts: Buffer[] = [];
    let bytes = 0;
    for await (let rest of this.chunks(call)) {
      for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
        const value = tryJson(String(Buffer.concat([...parts, rest.subarray(0, end)])));
        if (value === undefined) throw malformed("a line that is not JSON");
        yield value;
        [parts, bytes, rest] = [[], 0, rest.subarray(end + 1)];
      }
      parts.push(rest);
      bytes += rest.length;
      if (bytes > lineBytesMax) throw malformed(`a line of more than ${lineBytesMax} bytes`);
    }
    if (bytes > 0) throw malformed("half a line");
  }

  close(): void {
    this.#connection.destroy();
  }
}

export function malformed(what: string): ClusterError {
  return invalidArgument(`the client of the build has sent ${what}`);
}
