import { Agent } from "node:http";
import type { Duplex } from "node:stream";
import { type BeaconJson, linkPath, linkProtocol } from "../../api/wire/link.ts";
import { channelsMax, Multiplexer } from "../../base/channels/multiplexer.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Transport, Way } from "./transport.ts";
import { unreachable } from "./unreachable.ts";

/** A daemon that has sent no beacon for so long counts as lost. */
const silenceSecondsMax = 20;
const headBytesMax = 64 * 1024;

export interface LinkDeps {
  readonly clock: Clock;
  /** How long the login and the first answer may take. */
  readonly loginSecondsMax: number;
  /** Gets the beacon of a daemon that sends none. */
  askOlder(way: Way, signal: AbortSignal): Promise<BeaconJson>;
  /** The link has a new beacon, or has failed. */
  onChange(): void;
}

/** One connection to one daemon, which carries all requests. An older daemon gets a connection for each instead. */
export class Link implements Way {
  readonly host: string;
  /** It can be used at once. If the daemon turns out to be older, those requests fail without having been read. */
  transport: Transport;
  beacon: BeaconJson | undefined;
  failure: Error | undefined;
  isOlder = false;
  /** When it was opened, or has failed. */
  sinceMs: number;
  readonly #plain: Way;
  readonly #deps: LinkDeps;
  readonly #connection: Duplex & { ref?(): void; unref?(): void };
  readonly #channels: Multiplexer;
  readonly #closed = new AbortController();
  #head: Buffer | undefined = Buffer.alloc(0);
  #silentSeconds = 0;
  #timer: Timer | undefined;

  constructor(plain: Way, deps: LinkDeps) {
    this.host = plain.host;
    this.sinceMs = deps.clock.monotonic();
    this.#plain = plain;
    this.#deps = deps;
    this.#connection = plain.transport.dial();
    this.#channels = new Multiplexer(this.#connection, {
      onNote: (text) => this.#onNote(text),
      onIdle: () => this.#watch(),
    });
    const dial = (): Duplex => {
      const channel = this.#channels.open();
      this.#watch();
      return channel;
    };
    const createConnection = (_: unknown, fail: (error: Error) => void) =>
      this.failure || this.isOlder ? fail(hangUp()) : dial();
    const agent = Object.assign(new Agent({ maxSockets: channelsMax / 2 }), { createConnection });
    this.transport = { options: { agent }, dial };
    this.#connection
      .on("data", (chunk: Buffer) => this.#onData(chunk))
      .on("error", (error) => this.isOlder || this.#lose(error))
      .on("end", () => this.isOlder || this.#lose(hangUp()))
      .write(
        `GET ${linkPath} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: ${linkProtocol}\r\n\r\n`,
      );
    this.#watch();
  }

  /** Ends the connection, and fails its requests. */
  close(failure: Error): void {
    if (this.failure !== undefined) return;
    this.failure = failure;
    this.sinceMs = this.#deps.clock.monotonic();
    this.#timer?.cancel();
    this.#closed.abort();
    this.#connection.destroy();
    this.#channels.cut(failure);
    this.#deps.onChange();
  }

  #lose(cause: Error): void {
    const text = `the connection to the Skep daemon at ${this.host} was lost (${cause.message.trim()})`;
    this.close(
      this.beacon
        ? new ClusterError("UNAVAILABLE", text, { cause })
        : unreachable(this.#plain, cause),
    );
  }

  #onData(chunk: Buffer): void {
    this.#silentSeconds = 0;
    if (this.#head === undefined) this.#channels.receive(chunk);
    else this.#onHead(Buffer.concat([this.#head, chunk]));
  }

  #onHead(head: Buffer): void {
    const end = head.indexOf("\r\n\r\n");
    this.#head = end < 0 && head.length < headBytesMax ? head : undefined;
    if (this.#head !== undefined) return;
    if (head.indexOf("HTTP/1.1 101 ") === 0) this.#channels.receive(head.subarray(end + 4));
    else this.#fallBack();
  }

  #fallBack(): void {
    this.isOlder = true;
    this.transport = this.#plain.transport;
    this.#connection.destroy();
    this.#channels.cut(hangUp());
    this.#deps.askOlder(this.#plain, this.#closed.signal).then(
      (beacon) => this.#onBeacon(beacon),
      (error: Error) => this.close(error),
    );
  }

  #onNote(text: string): void {
    try {
      this.#onBeacon(JSON.parse(text));
    } catch (cause) {
      this.#lose(new Error("it has sent a malformed beacon", { cause }));
    }
  }

  #onBeacon(beacon: BeaconJson): void {
    this.beacon = beacon;
    this.#watch();
    this.#deps.onChange();
  }

  // An idle link lets the program exit. Seconds are counted one by one, so that those of a suspended program do not count.
  #watch(): void {
    if (this.failure || (this.beacon && this.#channels.isIdle)) {
      this.#timer?.cancel();
      this.#timer = undefined;
      this.#connection.unref?.();
      return;
    }
    this.#connection.ref?.();
    this.#timer ??= this.#deps.clock.setTimer(1000, () => {
      this.#timer = undefined;
      this.#silentSeconds += 1;
      const limit = this.beacon ? silenceSecondsMax : this.#deps.loginSecondsMax;
      if (this.#silentSeconds < limit) this.#watch();
      else this.#lose(new Error(`no answer for ${limit} seconds`));
    });
  }
}

function hangUp(): Error {
  return Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
}
