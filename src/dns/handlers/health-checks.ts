import type { Clock, Timer } from "../../base/clock.ts";
import type { Channel, OpenChannel } from "../sockets/upstream-channel.ts";

/** A query for the root's NS records without recursion. Any response will do, even a refusal. */
const probe = Buffer.from("000000000001000000000000" + "0000020001", "hex");
const probeIntervalMs = 1_000;
/** Routers send about one ICMP error per second. Probes must leave most of those to the host's own programs. */
const probeIntervalAfterErrorMs = 5_000;
/** Beyond this many servers, the answered queries of all are forgotten. */
const answeredMax = 16;
/** A check ends if no query has gone to its server for this time, for example after resolv.conf has changed. */
const unusedMaxMs = 600_000;

interface Check {
  /** Absent after an error, until the next probe. */
  channel?: Channel | undefined;
  /** When the server's silence began, moved forward by the stalls of this process. */
  startMs: number;
  /** When the next probe is due. */
  dueMs: number;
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
  /** The last query that each server has answered. It is repeated, because some servers drop queries for the root. */
  readonly #answered = new Map<string, Buffer>();
  #isClosed = false;

  constructor(open: OpenChannel, clock: Clock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** Starts to probe the server. Idempotent. */
  start(server: string): void {
    if (this.#isClosed || this.#checks.has(server)) return;
    const nowMs = this.#clock.monotonic();
    const check: Check = { startMs: nowMs, dueMs: nowMs, usedMs: nowMs };
    this.#checks.set(server, check);
    this.#probe(server, check);
  }

  /** Ends the server's check, because it has responded to this query. */
  recordResponse(server: string, request: Buffer): void {
    this.#stop(server);
    if (this.#answered.size >= answeredMax) this.#answered.clear();
    this.#answered.set(server, request);
  }

  /** Whether the server has responded to nothing since it was first probed, at least `timeoutMs` ago. */
  isDown(server: string, timeoutMs: number): boolean {
    const check = this.#checks.get(server);
    if (check === undefined) return false;
    // If the next probe is overdue, this process has stalled, and a response may be waiting to be read.
    return Math.min(this.#clock.monotonic(), check.dueMs) - check.startMs >= timeoutMs;
  }

  /**
   * Uses a query that will not wait for the server as one more probe. A server that drops the usual probes is thus
   * noticed by its late response.
   */
  probeWith(server: string, request: Buffer): void {
    const check = this.#checks.get(server);
    if (check === undefined) return;
    check.usedMs = this.#clock.monotonic();
    this.#channelOf(server, check).send(request);
  }

  close(): void {
    this.#isClosed = true;
    for (const server of this.#checks.keys()) this.#stop(server);
  }

  #probe(server: string, check: Check): void {
    if (this.#clock.monotonic() - check.usedMs > unusedMaxMs) {
      this.#stop(server);
      return;
    }
    this.#schedule(server, check, probeIntervalMs);
    const channel = this.#channelOf(server, check);
    channel.send(probe);
    const answered = this.#answered.get(server);
    if (answered !== undefined) channel.send(answered);
  }

  #schedule(server: string, check: Check, delayMs: number): void {
    check.timer?.cancel();
    check.dueMs = this.#clock.monotonic() + delayMs;
    check.timer = this.#clock.setTimer(delayMs, () => {
      check.startMs += Math.max(0, this.#clock.monotonic() - check.dueMs);
      this.#probe(server, check);
    });
  }

  #channelOf(server: string, check: Check): Channel {
    check.channel ??= this.#open(server, "udp", {
      onPacket: () => this.#stop(server),
      // An error is no sign of life. For a server that is switched off, it comes only after 3 s of ARP requests.
      onError: () => {
        check.channel = undefined;
        this.#schedule(server, check, probeIntervalAfterErrorMs);
      },
    });
    return check.channel;
  }

  #stop(server: string): void {
    const check = this.#checks.get(server);
    this.#checks.delete(server);
    check?.timer?.cancel();
    check?.channel?.close();
  }
}
