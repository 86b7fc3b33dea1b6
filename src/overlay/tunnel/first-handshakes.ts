import { backoffMs } from "../../base/async/backoff.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Peers, TunnelState } from "./plan-tunnel.ts";
import type { WireguardDevice } from "./wireguard-device.ts";

/** How long a new peer is waited for. A node that is dead or behind a firewall must not keep tasks from starting. */
export const handshakeWaitMs = 10_000;
const pauses = { initialMs: 300, maxMs: handshakeWaitMs };

interface Attempt {
  readonly untilMs: number;
  readonly retries: number;
  readonly startedMs: number;
}

export interface FirstHandshakesDeps {
  readonly device: Pick<WireguardDevice, "changePeers" | "connectedPeers" | "peers">;
  readonly clock: Pick<Clock, "monotonic">;
  readonly log: Logger;
}

/**
 * Sees the first handshake with each new peer through. Two nodes get each other's keys at the same moment. If their
 * first messages cross, both handshakes fail, and WireGuard would try again only after 5 s. A peer that is added anew
 * begins a handshake at once (decision 0035).
 */
export class FirstHandshakes {
  readonly #deps: FirstHandshakesDeps;
  readonly #attempts = new Map<string, Attempt>();

  constructor(deps: FirstHandshakesDeps) {
    this.#deps = deps;
  }

  /** Whether `follow` must be called again soon. */
  get isBusy(): boolean {
    return this.#attempts.size > 0;
  }

  /** Whether the peer with this public key is new, and carries no traffic yet. */
  awaits(key: string): boolean {
    return this.#deps.clock.monotonic() < (this.#attempts.get(key)?.untilMs ?? 0);
  }

  /** Call this when the device has the peers of `wanted`. `before` are those that it had. */
  async follow({ device: { address }, peers }: TunnelState, before: Peers): Promise<void> {
    const { device, clock, log } = this.#deps;
    for (const key of this.#attempts.keys()) if (!peers.has(key)) this.#attempts.delete(key);
    const nowMs = clock.monotonic();
    const first = { untilMs: nowMs + handshakeWaitMs, retries: 0, startedMs: nowMs };
    for (const key of peers.keys()) if (!before.has(key)) this.#attempts.set(key, first);
    if (!this.isBusy) return;
    for (const key of await device.connectedPeers()) this.#attempts.delete(key);
    const others = new Map(peers);
    for (const [key, { endpoint, allowedIps }] of peers) {
      const attempt = this.#attempts.get(key);
      if (attempt === undefined) continue;
      // The two ends must not try again at the same moment.
      const pauseMs =
        backoffMs(pauses, attempt.retries + 1) * (`${address}/32` < allowedIps ? 1 : 1.5);
      if (nowMs >= attempt.untilMs) {
        this.#attempts.delete(key);
        log.warn({ endpoint }, "a node does not answer WireGuard: check that its port is open");
      } else if (nowMs >= attempt.startedMs + pauseMs) {
        this.#attempts.set(key, { ...attempt, retries: attempt.retries + 1, startedMs: nowMs });
        others.delete(key);
      }
    }
    if (others.size === peers.size) return;
    // A peer behind NAT that has been heard meanwhile can only be reached where its message came from.
    const learned = await device.peers();
    const again = new Map(
      [...peers].map(([key, peer]) => [key, others.get(key) ?? learned.get(key) ?? peer]),
    );
    await device.changePeers(others, peers);
    await device.changePeers(again, others);
  }
}
