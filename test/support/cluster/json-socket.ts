import { connect, type Socket } from "node:net";
import { StringDecoder } from "node:string_decoder";
import { until } from "../until.ts";

/** A message of QEMU's monitor or guest agent: a command's result, an error or an event. */
interface Message {
  readonly return?: unknown;
  readonly error?: { readonly desc?: string };
  readonly event?: string;
}

/** A connection to a socket of QEMU, for one JSON request after another. */
export class JsonSocket {
  readonly #socket: Socket;
  readonly #path: string;
  #waiting: ((message: Message) => void) | undefined;
  #last: Promise<unknown> = Promise.resolve();
  readonly #events: string[] = [];

  private constructor(path: string, socket: Socket) {
    this.#path = path;
    this.#socket = socket;
    const decoder = new StringDecoder("utf8");
    let text = "";
    socket.on("data", (chunk) => {
      const lines = (text + decoder.write(chunk)).split("\n");
      text = lines.pop() ?? "";
      for (const line of lines) this.#take(line);
    });
    socket.on("error", () => {}); // Pending requests fail by their deadline.
  }

  /** Connects as soon as the socket exists. */
  static async connect(path: string): Promise<JsonSocket> {
    const socket = await until(`the socket ${path}`, 30_000, () => connected(path));
    return new JsonSocket(path, socket);
  }

  /** Sends a command and resolves with its result. Commands run one after another. */
  async call(execute: string, args: object = {}, timeoutMs = 60_000): Promise<unknown> {
    const answer = this.#last.then(() => this.#exchange(execute, args, timeoutMs));
    this.#last = answer.catch(() => {});
    return await answer;
  }

  /** Waits for the next event with this name. */
  async event(name: string, timeoutMs: number): Promise<void> {
    const seen = this.#events.length;
    await until(`the event ${name}`, timeoutMs, () => this.#events.indexOf(name, seen) >= 0);
  }

  close(): void {
    this.#socket.destroy();
  }

  #exchange(execute: string, args: object, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting = undefined;
        reject(new Error(`${execute}: no answer on ${this.#path} within ${timeoutMs} ms`));
      }, timeoutMs);
      this.#waiting = (message) => {
        clearTimeout(timer);
        this.#waiting = undefined;
        if (message.error === undefined) resolve(message.return);
        else reject(new Error(`${execute}: ${message.error.desc}`));
      };
      this.#socket.write(`${JSON.stringify({ execute, arguments: args })}\n`);
    });
  }

  #take(line: string): void {
    // The agent precedes the answer to guest-sync-delimited by a byte that is not valid in UTF-8.
    const message = JSON.parse(line.replace(/^[^{]*/, "") || "{}") as Message;
    if (message.event !== undefined) this.#events.push(message.event);
    if ("return" in message || "error" in message) this.#waiting?.(message);
  }
}

function connected(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.once("connect", () => resolve(socket));
    socket.once("error", () => resolve(undefined));
  });
}
