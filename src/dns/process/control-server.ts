import { unlink } from "node:fs/promises";
import { createServer, type Socket } from "node:net";
import { errorMessage } from "../../base/errors.ts";
import type { LogFn, Logger } from "../../base/log.ts";
import { onMessages, type Replies, type Request, sendMessage } from "../control/protocol.ts";

/** Log records are dropped while this many bytes are buffered, for example when the daemon is frozen. */
const unsentBytesMax = 16_384;

/** The resolver's end of the control socket. */
export class ControlServer {
  /** Writes to the daemon's log. Without a daemon, records are dropped. */
  readonly log: Logger = {
    error: this.#logFn("error"),
    warn: this.#logFn("warn"),
    info: this.#logFn("info"),
    debug: () => {},
    child: () => this.log,
  };
  readonly #server = createServer((socket) => this.#accept(socket)).on("error", () => {});
  readonly #clients = new Set<Socket>();
  readonly #handle: (request: Request) => Promise<Replies[keyof Replies]>;
  #successor: Socket | undefined;

  constructor(handle: (request: Request) => Promise<Replies[keyof Replies]>) {
    this.#handle = handle;
  }

  get isHandingOver(): boolean {
    return this.#successor?.destroyed === false;
  }

  /** Replaces a stale socket file. That fails on a read-only file system, so the caller repeats it regularly. */
  async listen(path: string): Promise<void> {
    if (this.#server.listening) return;
    await unlink(path).catch(() => {});
    this.#server.listen(path);
  }

  /** Closes all connections except the successor resolver's. The daemon then reconnects and resends its full state. */
  disconnect(): void {
    for (const socket of this.#clients) if (socket !== this.#successor) socket.destroy();
  }

  /** Also removes the socket file. */
  close(): void {
    this.#server.close();
    this.disconnect();
  }

  #accept(socket: Socket): void {
    this.#clients.add(socket);
    socket.on("close", () => this.#clients.delete(socket));
    onMessages<Request>(socket, (request) => {
      if (request.type === "handOver") {
        // Disconnect the daemon, because the successor would miss any update acknowledged from now on.
        this.#successor = socket;
        this.disconnect();
      }
      this.#handle(request).then(
        (reply) => sendMessage(socket, { reply }),
        (err: unknown) => {
          this.log.error({ err }, "the DNS resolver cannot handle a request");
          socket.end();
        },
      );
    });
    if (this.isHandingOver) socket.destroy();
  }

  #logFn(level: "error" | "warn" | "info"): LogFn {
    return (rawFields, text) => {
      const fields =
        "err" in rawFields ? { ...rawFields, err: errorMessage(rawFields.err) } : rawFields;
      for (const socket of this.#clients)
        if (socket.writableLength < unsentBytesMax) sendMessage(socket, { level, fields, text });
    };
  }
}
