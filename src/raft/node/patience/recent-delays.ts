import type { Clock } from "../../../base/clock.ts";

const memoryMs = 5 * 60_000;
/** Shorter delays are not kept. Delays of one kind do not overlap, so this also limits their number. */
const delayMsMin = 250;

/** The delays of one kind that have ended in the last minutes. */
export class RecentDelays {
  readonly #clock: Clock;
  #delays: { readonly delayMs: number; readonly endMs: number }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a delay that ends now. */
  add(delayMs: number): void {
    if (delayMs < delayMsMin) return;
    const endMs = this.#clock.monotonic();
    this.#delays = this.#delays.filter((delay) => endMs - delay.endMs <= memoryMs);
    this.#delays.push({ delayMs: Math.round(delayMs), endMs });
  }

  within(periodMs = memoryMs): number[] {
    const sinceMs = this.#clock.monotonic() - periodMs;
    return this.#delays.filter(({ endMs }) => endMs >= sinceMs).map(({ delayMs }) => delayMs);
  }

  longestWithin(periodMs: number): number {
    return Math.max(0, ...this.within(periodMs));
  }
}
