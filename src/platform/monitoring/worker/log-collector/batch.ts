import { once } from "node:events";
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { TLSSocket } from "node:tls";
import type { CollectorAddress } from "../../../../api/syntax/log-collector.ts";
import { untilAborted, withDeadline } from "../../../../base/async/deadline.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { closeDeadConnections } from "../../../../base/kernel/dead-connections.ts";
import { connectSyslog } from "../../../../runtime/logs/forward/syslog-connection.ts";

const connectTimeoutMs = 10_000;
const deadHostMs = 60_000;
/** Generous, because a batch that times out on a merely slow collector is sent a second time. */
const readTimeoutMs = 600_000;
/** How long to wait for an error in response to the last message. */
const errorWaitMs = 250;
/** UDP has no flow control, and a backlog at full speed would overflow the collector's buffer. */
const datagramPace = { messages: 50, bytes: 64 * 1024, pauseMs: 10 };

/**
 * One connection to the log collector. Syslog has no acknowledgements, but a TCP server only responds to our FIN after
 * it has read all preceding data, so a clean close confirms delivery. Over UDP, the only evidence of delivery is that
 * the collector's host rejected nothing.
 */
export class Batch {
  readonly #stream: Writable;
  readonly #clock: Clock;
  readonly #failed = new AbortController();
  #sentSincePause = { messages: 0, bytes: 0 };
  /** The number of bytes sent. */
  bytes = 0;

  constructor(address: CollectorAddress, ca: string, clock: Clock) {
    const caFiles = ca === "" ? [] : [Buffer.from(ca)];
    this.#clock = clock;
    this.#stream = connectSyslog({ address, verifiesServer: true }, caFiles, clock)
      .on("error", (error) => this.#failed.abort(error))
      .on("end", () => {
        if (!this.#stream.writableEnded)
          this.#failed.abort(new Error("it has closed the connection"));
      });
  }

  async waitUntilConnected(): Promise<void> {
    const socket = this.#stream;
    if (!(socket instanceof Socket)) return;
    const event = socket instanceof TLSSocket ? "secureConnect" : "connect";
    await this.#wait("connecting", connectTimeoutMs, () => once(socket, event));
    closeDeadConnections(socket, deadHostMs);
  }

  /** Resolves when the kernel has the messages. */
  async send(messages: readonly Buffer[]): Promise<void> {
    if (messages.length === 0) return;
    if (this.#stream instanceof Socket) return await this.#write(Buffer.concat(messages));
    for (const message of messages) {
      await this.#write(message);
      const sent = this.#sentSincePause;
      sent.messages += 1;
      sent.bytes += message.length;
      if (sent.messages >= datagramPace.messages || sent.bytes >= datagramPace.bytes)
        await this.pause(datagramPace.pauseMs);
    }
  }

  /** Rejects as soon as the connection fails. */
  async pause(ms: number): Promise<void> {
    this.#sentSincePause = { messages: 0, bytes: 0 };
    await sleep(this.#clock, ms, this.#failed.signal);
  }

  /** Resolves once all messages are considered delivered. */
  async confirm(): Promise<void> {
    await this.pause(errorWaitMs);
    const socket = this.#stream;
    if (socket instanceof Socket)
      await this.#wait("closing", readTimeoutMs, () => once(socket.end(), "end"));
  }

  /** Destroys the connection and rejects all pending calls. */
  close(): void {
    this.#failed.abort();
    this.#stream.destroy();
  }

  async #write(data: Buffer): Promise<void> {
    const write = () =>
      new Promise<void>((resolve, reject) => {
        this.#stream.write(data, (error) =>
          error ? reject(this.#stream.errored ?? error) : resolve(),
        );
      });
    this.bytes += data.length;
    await this.#wait("sending", readTimeoutMs, write);
  }

  async #wait(operation: string, timeoutMs: number, work: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#failed;
    signal.throwIfAborted();
    await withDeadline(this.#clock, timeoutMs, operation, untilAborted(work(), signal));
  }
}
