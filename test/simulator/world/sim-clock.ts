import type { Clock, Timer } from "../../../src/base/clock.ts";
import type { SimProcess, Timeline } from "./sim-timeline.ts";

const epochMs = 1_700_000_000_000;

/**
 * A host's clocks. The monotonic clock may run fast or slow. The wall clock, which NTP keeps from drifting, may be
 * wrong by an offset.
 */
export class HostClock {
  readonly #timeline: Timeline;
  #rate = 1;
  #baseMs = 0;
  #sinceMs = 0;
  #wallOffsetMs = 0;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  /** Sets how many milliseconds the monotonic clock advances per real millisecond. */
  setRate(rate: number): void {
    this.#baseMs = this.#monotonic();
    this.#sinceMs = this.#timeline.nowMs;
    this.#rate = rate;
  }

  /** Sets the offset of the wall clock. */
  setWallOffset(ms: number): void {
    this.#wallOffsetMs = ms;
  }

  /** Returns the clock for a process on this host. Its timers end with the process. */
  of(process: SimProcess): Clock {
    return {
      now: () => epochMs + this.#timeline.nowMs + this.#wallOffsetMs,
      monotonic: () => this.#monotonic(),
      setTimer: (delayMs, fn): Timer => {
        const cancel = this.#timeline.plan(Math.max(0, delayMs) / this.#rate, process, "timer", fn);
        return { cancel };
      },
    };
  }

  #monotonic(): number {
    return this.#baseMs + (this.#timeline.nowMs - this.#sinceMs) * this.#rate;
  }
}
