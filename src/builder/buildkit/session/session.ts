import { type ClientHttp2Session, connect, type OutgoingHttpHeaders } from "node:http2";
import type { Duplex } from "node:stream";
import { withDeadline } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { isClusterError } from "../../../base/errors.ts";
import { ClientCall } from "../grpc/client-call.ts";
import { messages } from "../messages.ts";

/** A call fails when the client is silent for so long. Its credential helper may be waiting for a password. */
const silenceMsMax = 600_000;
/** The bytes that a client may send ahead. HTTP/2's default of 64 KiB is slow on links with a delay. */
const windowBytes = 2 * 1024 * 1024;
/** The patterns of a .dockerignore file are sent as headers. */
const headerBytesMax = 4 * 1024 * 1024;

/** A connection on which the client is the server, and offers its files, secrets and logins. */
export class Session {
  readonly closed: Promise<unknown>;
  /** What the client calls the folder of its builds. Buildx makes it of the folder's name and an id of its machine. */
  readonly sharedKey: string;
  readonly #connection: ClientHttp2Session;
  readonly #clock: Clock;

  constructor(socket: Duplex, sharedKey: string, clock: Clock) {
    this.sharedKey = sharedKey;
    this.#clock = clock;
    this.#connection = connect("http://localhost", {
      createConnection: () => Object.assign(socket, { allowHalfOpen: false }),
      settings: { initialWindowSize: windowBytes },
      maxSendHeaderBlockLength: headerBytesMax,
    });
    this.#connection.on("error", () => socket.destroy());
    this.#connection.once("connect", () => {
      if (!this.#connection.destroyed) this.#connection.setLocalWindowSize(windowBytes);
    });
    this.closed = new Promise((resolve) => this.#connection.once("close", resolve));
  }

  /** Starts a call, which the caller must close. */
  call(path: string, headers: OutgoingHttpHeaders = {}): ClientCall {
    return new ClientCall(this.#connection, path, headers);
  }

  /** The next message of a call, as `ClientCall.receive` gives it, within a deadline. */
  async receive(call: ClientCall): Promise<Buffer | undefined> {
    return await withDeadline(this.#clock, silenceMsMax, "the client's answer", call.receive());
  }

  /** Asks for something by its name. Returns undefined when the client does not have it. */
  async ask(path: string, name: string): Promise<Buffer | undefined> {
    const call = this.call(path);
    try {
      call.send(messages.name.encode({ name }));
      call.endSending();
      return await this.receive(call);
    } catch (error) {
      if (isClusterError(error, "NOT_FOUND")) return undefined;
      throw error;
    } finally {
      call.close();
    }
  }
}
