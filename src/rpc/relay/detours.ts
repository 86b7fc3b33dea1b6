import { backoffMs } from "../../base/async/backoff.ts";
import { slowdownOf } from "../../base/async/slowdown.ts";
import { sleep, type Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { type Random, randomInteger } from "../../base/random.ts";
import { type FindPathDeps, findPath } from "./find-path.ts";

/** The pause between two checks of a path that is in doubt, or has a detour. */
const recheckMs = 2_000;
/** Paths that carry nothing are checked too, so that a fault is named before an election makes it matter. */
const roundMs = 45_000;
/** A check that takes longer has asked relays too, and each of them has cost the manager a handshake. */
const slowCheckMs = 400;
/** After each such check that has found no better path, the manager is spared for longer. */
const sparing = { initialMs: 40_000, maxMs: 320_000 };
/** One check tries so many of the managers, and as many of the workers. */
const relaysMax = 2;

export interface DetoursDeps extends FindPathDeps {
  /** The "host:port" of the managers, and of the workers that this node knows; both without this node. */
  readonly managers: () => readonly string[];
  readonly workers: () => readonly string[];
  readonly random: Random;
  readonly log: Logger;
}

/** Knows the managers that this node reaches only through another node (decision 0007). */
export class Detours {
  readonly #deps: DetoursDeps;
  /** By manager. */
  readonly #relays = new Map<string, string>();
  readonly #doubted = new Set<string>();
  readonly #checking = new Set<string>();
  readonly #spared = new Map<string, { readonly times: number; readonly untilMs: number }>();
  readonly #listeners = new Set<(manager: string) => void>();
  readonly #stop = new AbortController();
  #timer: Timer | undefined;

  constructor(deps: DetoursDeps) {
    this.#deps = deps;
    this.#scheduleRound();
  }

  /** Undefined if connections go to the manager directly. */
  relayTo(manager: string): string | undefined {
    return this.#relays.get(manager);
  }

  /** The managers that have a relay. */
  managers(): string[] {
    return [...this.#relays.keys()];
  }

  /** Calls `listener` whenever the path to a manager has changed, until the returned function is called. */
  onChange(listener: (manager: string) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Has the path checked, because a connection has failed or gets no answer. */
  doubt(address: string): void {
    if (this.#stop.signal.aborted || !this.#deps.managers().includes(address)) return;
    this.#doubted.add(address);
    if (!this.#checking.has(address)) void this.#keepChecking(address);
  }

  /** Like `doubt`, for a path whose manager may only be slow. Checks by all nodes would keep it from catching up. */
  review(address: string): void {
    const { clock, managers } = this.#deps;
    const { times = 0, untilMs = 0 } = this.#spared.get(address) ?? {};
    if (clock.monotonic() < untilMs || !managers().includes(address)) return;
    const pauseMs = backoffMs(sparing, times + 1);
    this.#spared.set(address, { times: times + 1, untilMs: clock.monotonic() + pauseMs });
    this.doubt(address);
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  #scheduleRound(): void {
    this.#timer = this.#deps.clock.setTimer(roundMs * slowdownOf(this.#deps.clock), () => {
      const managers = this.#deps.managers();
      if (managers.length > 1) for (const manager of managers) this.review(manager);
      this.#scheduleRound();
    });
  }

  async #keepChecking(manager: string): Promise<void> {
    const { signal } = this.#stop;
    const { clock } = this.#deps;
    this.#checking.add(manager);
    while (!signal.aborted && (this.#doubted.delete(manager) || this.#relays.has(manager))) {
      const slowAtMs = clock.monotonic() + slowCheckMs;
      const relay = await this.#findRelay(manager);
      if (relay !== undefined || clock.monotonic() < slowAtMs) this.#spared.delete(manager);
      if (!signal.aborted && relay !== this.relayTo(manager)) this.#change(manager, relay);
      await sleep(clock, recheckMs * slowdownOf(clock), signal).catch(() => {});
    }
    this.#checking.delete(manager);
  }

  async #findRelay(manager: string): Promise<string | undefined> {
    const { managers, workers, random } = this.#deps;
    if (!managers().includes(manager)) return undefined;
    const others = managers().filter((other) => other !== manager && !this.#relays.has(other));
    const relays = [...someOf(others, random), ...someOf(workers(), random)];
    const current = { manager, relay: this.relayTo(manager) };
    if (relays.length === 0 && current.relay === undefined) return undefined;
    return (await findPath(current, relays, this.#stop.signal, this.#deps)).relay;
  }

  #change(manager: string, relay: string | undefined): void {
    const { log } = this.#deps;
    if (relay === undefined) {
      this.#relays.delete(manager);
      log.info({ manager }, "connecting to a manager directly again");
    } else {
      this.#relays.set(manager, relay);
      log.warn({ manager, relay }, "cannot reach a manager directly: going through another node");
    }
    for (const listener of this.#listeners) listener(manager);
  }
}

function someOf(addresses: readonly string[], random: Random): string[] {
  const rest = [...addresses];
  const length = Math.min(relaysMax, rest.length);
  return Array.from({ length }, () =>
    rest.splice(randomInteger(random, 0, rest.length - 1), 1),
  ).flat();
}
