import { connect, type Socket } from "node:net";
import type { Logger } from "../../base/log.ts";
import {
  onMessages,
  type Replies,
  type Request,
  type ResolverMessage,
  sendMessage,
} from "./protocol.ts";

/** A connection to the resolver. Calls need no deadline, because the supervisor kills a resolver that hangs. */
export class ControlConnection {
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  #onReply: ((reply: unknown) => void) | undefined;

  /** `log` receives the resolver's log records. */
  constructor(path: string, log: Logger) {
    this.#socket = connect(path);
    onMessages<ResolverMessage>(this.#socket, (message) => {
      if ("reply" in message) this.#onReply?.(message.reply);
      else log[message.level](message.fields, message.text);
    });
    this.closed = new Promise((resolve) => this.#socket.once("close", () => resolve()));
    void this.closed.then(() => this.#onReply?.(undefined));
  }

  /** Resolves with undefined if the connection fails. The previous call must have ended. */
  async call<R extends Request>(request: R): Promise<Replies[R["type"]] | undefined> {
    if (this.#socket.destroyed) return undefined;
    sendMessage(this.#socket, request);
    const reply = await new Promise((resolve) => {
      this.#onReply = resolve;
    });
    return reply as Replies[R["type"]] | undefined;
  }

  close(): void {
    this.#socket.destroy();
  }
}
