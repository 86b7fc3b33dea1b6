import type { Clock, Timer } from "./clock.ts";

// Timers run on the monotonic clock. A wait for a date must therefore look at the wall clock from time to time, because
// NTP, an administrator, or a resume from suspend may step it.

/** The longest time for which a step of the wall clock goes unnoticed. */
export const stepCheckMs = 60_000;
/** Smaller steps are ignored until they add up to this. */
const stepMinMs = 30_000;

/** Calls `fn` once when the wall clock has reached `atMs`, however the clock is stepped until then. */
export function setTimerAt(clock: Clock, atMs: number, fn: () => void): Timer {
  const wait = (): Timer =>
    clock.setTimer(Math.min(atMs - clock.now(), stepCheckMs), () => {
      if (clock.now() >= atMs) fn();
      else timer = wait();
    });
  let timer = wait();
  return { cancel: () => timer.cancel() };
}

/**
 * Calls `onStep` after each step of the wall clock, in either direction. It is for loops that plan many waits, and plan
 * them again after a step. It costs one timer, regardless of the number of waits.
 */
export class ClockStepWatch {
  readonly #clock: Clock;
  readonly #onStep: () => void;
  /** The wall clock minus the monotonic clock, at the start or after the last step. */
  #offsetMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, onStep: () => void) {
    this.#clock = clock;
    this.#onStep = onStep;
  }

  /** Does nothing if the watch is running already. */
  start(): void {
    if (this.#timer !== undefined) return;
    this.#offsetMs = this.#clock.now() - this.#clock.monotonic();
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Reads the wall clock for planning. A step that is undone before the next periodic check would otherwise leave a
   * wrong plan behind.
   */
  now(): number {
    const nowMs = this.#clock.now();
    const offsetMs = nowMs - this.#clock.monotonic();
    if (this.#timer !== undefined && Math.abs(offsetMs - this.#offsetMs) >= stepMinMs) {
      this.#offsetMs = offsetMs;
      this.#onStep();
    }
    return nowMs;
  }

  #schedule(): void {
    this.#timer = this.#clock.setTimer(stepCheckMs, () => {
      this.#schedule();
      this.now();
    });
  }
}
