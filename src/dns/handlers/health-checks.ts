import type { Clock, Timer } from "../../base/clock.ts";
import type { Channel, OpenChannel } from "../sockets/upstream-channel.ts";

/** A query for the root's NS records without recursion. Any response will do, even a refusal. */
const probe = Buffer.from("000000000001000000000000" + "0000020001", "hex");
const probeIntervalMs = 1_000;
/** A check ends if no query has gone to its server for this time, for example after resolv.conf has changed. */
const unusedMaxMs = 600_000;

interface Check {
  readonly channel: Channel;
  readonly startMs: number;
  usedMs: number;
  timer?: Timer;
}

/**
 * Probes servers until they respond. This distinguishes a server that is down from one that is slow or silent for some
 * names, which the queries of clients cannot do.
 */
export class HealthChecks {
  readonly #open: OpenChannel;
  readonly #clock: Clock;
  readonly #checks = new Map<string, Check>();
  #isClosed = false;

  constructor(open: OpenChannel, clock: Clock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** Starts to probe the server. Idempotent. */
  start(server: string): void {
    if (this.#isClosed || this.#checks.has(server)) return;
    const nowMs = this.#clock.monotonic();
    const stop = () => this.stop(server);
    const channel = this.#open(server, "udp", { onPacket: stop, onError: stop });
    const check: Check = { channel, startMs: nowMs, usedMs: nowMs };
    this.#checks.set(server, check);
    const send = () => {
      if (this.#clock.monotonic() - check.usedMs > unusedMaxMs) return stop();
      check.timer = this.#clock.setTimer(probeIntervalMs, send);
      channel.send(probe);
    };
    send();
  }

  /** Whether the server has responded to nothing since it was first probed, at least `timeoutMs` ago. */
  isDown(server: string, timeoutMs: number): boolean {
    const check = this.#checks.get(server);
    return check !== undefined && this.#clock.monotonic() - check.startMs >= timeoutMs;
  }

  /**
   * Uses a query that will not wait for the server as one more probe. A server that drops the usual probes is thus
   * noticed by its late response.
   */
  probeWith(server: string, request: Buffer): void {
    const check = this.#checks.get(server);
    if (check === undefined) return;
    check.usedMs = this.#clock.monotonic();
    check.channel.send(request);
  }

  stop(server: string): void {
    const check = this.#checks.get(server);
    this.#checks.delete(server);
    check?.timer?.cancel();
    check?.channel.close();
  }

  close(): void {
    this.#isClosed = true;
    for (const server of this.#checks.keys()) this.stop(server);
  }
}
