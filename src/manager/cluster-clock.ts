import type { Clock, Timer } from "../base/clock.ts";
import { timestampMs } from "../model/time.ts";
import type { StoreEvent } from "../store/objects.ts";
import type { Store } from "../store/store.ts";

/**
 * Speed of the cluster's time while it is ahead of the wall clock. It takes 100 minutes to lose a lead of 5 minutes.
 */
const pace = 0.95;

/** The latest time found in the state, with the local monotonic time when it was found. */
export interface Mark {
  readonly ms: number;
  readonly atMonotonicMs: number;
}

/** The current times of this host's clocks. */
export interface HostClocks {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** The cluster's time: the wall clock's time, or the time continued from the mark if that is later. */
export function clusterTimeMs(mark: Mark, host: HostClocks): number {
  return Math.max(host.wallMs, mark.ms + (host.monotonicMs - mark.atMonotonicMs) * pace);
}

/** Returns the new mark after a timestamp was found in the state. */
export function markAfter(mark: Mark, stampMs: number, { monotonicMs }: HostClocks): Mark {
  const isNewest = stampMs > clusterTimeMs(mark, { wallMs: 0, monotonicMs });
  return isNewest ? { ms: stampMs, atMonotonicMs: monotonicMs } : mark;
}

/**
 * The wall clock for everything that leaders write into the state and compare with it. `now` is never earlier than any
 * time in the replicated state, even if a former leader's clock was minutes ahead. So later changes have later times,
 * and delays such as a restart delay last as long as configured. The lead over the wall clock decreases slowly. If a
 * former leader's clock was behind, time jumps forward once, and current delays end early.
 */
export class ClusterClock implements Clock {
  readonly #clock: Clock;
  #mark: Mark = { ms: 0, atMonotonicMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Observes the times of all changes in the store. */
  follow(store: Pick<Store, "subscribe">): void {
    store.subscribe((events) => this.#observe(events));
  }

  now(): number {
    return Math.floor(clusterTimeMs(this.#mark, this.#hostClocks()));
  }

  monotonic(): number {
    return this.#clock.monotonic();
  }

  starvedMs(): number {
    return this.#clock.starvedMs?.() ?? 0;
  }

  setTimer(delayMs: number, fn: () => void): Timer {
    return this.#clock.setTimer(delayMs, fn);
  }

  #observe(events: readonly StoreEvent[]): void {
    let stampMs = 0;
    for (const { object } of events) {
      const ms = timestampMs(object.meta?.updatedAt);
      if (ms > stampMs) stampMs = ms;
    }
    this.#mark = markAfter(this.#mark, stampMs, this.#hostClocks());
  }

  #hostClocks(): HostClocks {
    return { wallMs: this.#clock.now(), monotonicMs: this.#clock.monotonic() };
  }
}
