import { backoffMs } from "../../base/async/backoff.ts";
import { slowdownOf } from "../../base/async/slowdown.ts";
import { sleep, type Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { type Random, randomSample } from "../../base/random.ts";
import { type FindPathDeps, findPath } from "./find-path.ts";

/** The interval between checks of a path that is suspect or relayed. */
const recheckMs = 2_000;
/** Idle paths are checked too, so that a fault is reported before an election makes that manager the leader. */
const roundMs = 45_000;
/** A check that takes longer has also tried relays, each of which cost the manager a TLS handshake. */
const slowCheckMs = 400;
/** The backoff after each slow check that found no better path. */
const checkBackoff = { initialMs: 40_000, maxMs: 320_000 };
/** One check tries this many managers as relays, and as many workers. */
const relaysMax = 2;

export interface DetoursDeps extends FindPathDeps {
  /** The "host:port" of the managers, and of the workers that this node knows; both without this node. */
  readonly managers: () => readonly string[];
  readonly workers: () => readonly string[];
  readonly random: Random;
  readonly log: Logger;
}

/** Tracks detours: the managers that this node can reach only through a relay node (decision 0007). */
export class Detours {
  readonly #deps: DetoursDeps;
  /** The relay's address by manager address. */
  readonly #relays = new Map<string, string>();
  readonly #suspects = new Set<string>();
  readonly #checking = new Set<string>();
  readonly #backoffs = new Map<string, { readonly times: number; readonly untilMs: number }>();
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

  /** Schedules a check of the path, after a connection has failed or timed out. */
  suspect(address: string): void {
    if (this.#stop.signal.aborted || !this.#deps.managers().includes(address)) return;
    this.#suspects.add(address);
    if (!this.#checking.has(address)) void this.#keepChecking(address);
  }

  /**
   * Like `suspect`, but with backoff. For a manager that may only be slow, which checks from all nodes would slow
   * further.
   */
  suspectWithBackoff(address: string): void {
    const { clock, managers } = this.#deps;
    const { times = 0, untilMs = 0 } = this.#backoffs.get(address) ?? {};
    if (clock.monotonic() < untilMs || !managers().includes(address)) return;
    const delayMs = backoffMs(checkBackoff, times + 1);
    this.#backoffs.set(address, { times: times + 1, untilMs: clock.monotonic() + delayMs });
    this.suspect(address);
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  #scheduleRound(): void {
    this.#timer = this.#deps.clock.setTimer(roundMs * slowdownOf(this.#deps.clock), () => {
      const managers = this.#deps.managers();
      if (managers.length > 1) for (const manager of managers) this.suspectWithBackoff(manager);
      this.#scheduleRound();
    });
  }

  async #keepChecking(manager: string): Promise<void> {
    const { signal } = this.#stop;
    const { clock } = this.#deps;
    this.#checking.add(manager);
    while (!signal.aborted && (this.#suspects.delete(manager) || this.#relays.has(manager))) {
      const slowAtMs = clock.monotonic() + slowCheckMs;
      const relay = await this.#findRelay(manager);
      const wasSlowAndFruitless = relay === undefined && clock.monotonic() >= slowAtMs;
      if (!wasSlowAndFruitless) this.#backoffs.delete(manager);
      if (!signal.aborted && relay !== this.relayTo(manager)) this.#setRelay(manager, relay);
      await sleep(clock, recheckMs * slowdownOf(clock), signal).catch(() => {});
    }
    this.#checking.delete(manager);
  }

  async #findRelay(manager: string): Promise<string | undefined> {
    const { managers, workers, random } = this.#deps;
    if (!managers().includes(manager)) return undefined;
    const others = managers().filter((other) => other !== manager && !this.#relays.has(other));
    const relays = [others, workers()].flatMap((nodes) => randomSample(random, nodes, relaysMax));
    const current = { manager, relay: this.relayTo(manager) };
    if (relays.length === 0 && current.relay === undefined) return undefined;
    return (await findPath(current, relays, this.#stop.signal, this.#deps)).relay;
  }

  #setRelay(manager: string, relay: string | undefined): void {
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
