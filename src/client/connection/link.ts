import { Agent } from "node:http";
import type { Duplex } from "node:stream";
import { type LinkStatusJson, linkPath, linkProtocol } from "../../api/wire/link.ts";
import { channelsMax, Multiplexer } from "../../base/channels/multiplexer.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { DaemonTarget, Transport } from "./transport.ts";
import { connectionError } from "./unreachable.ts";

/** The daemon sends its status periodically as a heartbeat. After this much silence the link counts as lost. */
const silenceSecondsMax = 20;
const headBytesMax = 64 * 1024;

export interface LinkDeps {
  readonly clock: Clock;
  /** How long the login and the first answer may take. */
  readonly loginSecondsMax: number;
  /** Fetches the status over a plain link, on which the daemon does not push it. */
  pollStatus(target: DaemonTarget, signal: AbortSignal): Promise<LinkStatusJson>;
  /** Called when the link gets a new status, or fails. */
  onChange(): void;
}

/**
 * A single connection to a daemon, over which all requests are multiplexed. If the upgrade is rejected, as by
 * dockerd or a proxy, the link is "plain": it makes one connection per request.
 */
export class Link implements DaemonTarget {
  readonly host: string;
  /** Usable immediately. If the link turns out to be plain, early requests fail without having been processed. */
  transport: Transport;
  status: LinkStatusJson | undefined;
  failure: Error | undefined;
  isPlain = false;
  /** When the link was opened or, after a failure, when it failed. */
  sinceMs: number;
  readonly #direct: DaemonTarget;
  readonly #deps: LinkDeps;
  readonly #connection: Duplex & { ref?(): void; unref?(): void };
  readonly #channels: Multiplexer;
  readonly #closed = new AbortController();
  /** The part of the upgrade response's HTTP head received so far. Undefined once it is complete. */
  #head: Buffer | undefined = Buffer.alloc(0);
  #silentSeconds = 0;
  #timer: Timer | undefined;

  constructor(direct: DaemonTarget, deps: LinkDeps) {
    this.host = direct.host;
    this.sinceMs = deps.clock.monotonic();
    this.#direct = direct;
    this.#deps = deps;
    this.#connection = direct.transport.dial();
    this.#channels = new Multiplexer(this.#connection, {
      onNote: (text) => this.#onNote(text),
      onIdle: () => this.#updateWatchdog(),
    });
    const dial = (): Duplex => {
      const channel = this.#channels.open();
      this.#updateWatchdog();
      return channel;
    };
    const createConnection = (_: unknown, fail: (error: Error) => void) =>
      this.failure || this.isPlain ? fail(hangUpError()) : dial();
    const agent = Object.assign(new Agent({ maxSockets: channelsMax / 2 }), { createConnection });
    this.transport = { options: { agent }, dial };
    // The fallback to a plain link destroys this connection on purpose, which is not a failure.
    this.#connection
      .on("data", (chunk: Buffer) => this.#onData(chunk))
      .on("error", (error) => this.isPlain || this.#fail(error))
      .on("end", () => this.isPlain || this.#fail(hangUpError()))
      .write(
        `GET ${linkPath} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: ${linkProtocol}\r\n\r\n`,
      );
    this.#updateWatchdog();
  }

  /** Ends the connection, and fails its requests. */
  close(failure: Error): void {
    if (this.failure !== undefined) return;
    this.failure = failure;
    this.sinceMs = this.#deps.clock.monotonic();
    this.#timer?.cancel();
    this.#closed.abort();
    this.#connection.destroy();
    this.#channels.handleDisconnect(failure);
    this.#deps.onChange();
  }

  #fail(cause: Error): void {
    const text = `the connection to the Skep daemon at ${this.host} was lost (${cause.message.trim()})`;
    this.close(
      this.status
        ? new ClusterError("UNAVAILABLE", text, { cause })
        : connectionError(this.#direct, cause),
    );
  }

  #onData(chunk: Buffer): void {
    this.#silentSeconds = 0;
    if (this.#head === undefined) this.#channels.receive(chunk);
    else this.#onHead(Buffer.concat([this.#head, chunk]));
  }

  #onHead(head: Buffer): void {
    const end = head.indexOf("\r\n\r\n");
    const isIncomplete = end < 0 && head.length < headBytesMax;
    this.#head = isIncomplete ? head : undefined;
    if (isIncomplete) return;
    if (head.indexOf("HTTP/1.1 101 ") === 0) this.#channels.receive(head.subarray(end + 4));
    else this.#fallBack();
  }

  #fallBack(): void {
    this.isPlain = true;
    this.transport = this.#direct.transport;
    this.#connection.destroy();
    this.#channels.handleDisconnect(hangUpError());
    this.#deps.pollStatus(this.#direct, this.#closed.signal).then(
      (status) => this.#onStatus(status),
      (error: Error) => this.close(error),
    );
  }

  /** A note is a message outside any channel, in which the daemon sends its status. */
  #onNote(text: string): void {
    try {
      this.#onStatus(JSON.parse(text));
    } catch (cause) {
      this.#fail(new Error("it has sent a malformed beacon", { cause }));
    }
  }

  #onStatus(status: LinkStatusJson): void {
    this.status = status;
    this.#updateWatchdog();
    this.#deps.onChange();
  }

  // Runs the silence timer while the link is busy, and unrefs an idle link so that the process can exit. Counts
  // one-second ticks, so that time spent suspended is not counted.
  #updateWatchdog(): void {
    if (this.failure || (this.status && this.#channels.isIdle)) {
      this.#timer?.cancel();
      this.#timer = undefined;
      this.#connection.unref?.();
      return;
    }
    this.#connection.ref?.();
    this.#timer ??= this.#deps.clock.setTimer(1000, () => {
      this.#timer = undefined;
      this.#silentSeconds += 1;
      const limit = this.status ? silenceSecondsMax : this.#deps.loginSecondsMax;
      if (this.#silentSeconds < limit) this.#updateWatchdog();
      else this.#fail(new Error(`no answer for ${limit} seconds`));
    });
  }
}

function hangUpError(): Error {
  return Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
}
