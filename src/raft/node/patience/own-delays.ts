import type { Clock } from "../../../base/clock.ts";
import type { DelayReport } from "../../transport/delay-report.ts";
import { RecentDelays } from "./recent-delays.ts";

/** Measures how late this member's ticks are, and how long its writes take. */
export class OwnDelays {
  readonly starved: RecentDelays;
  readonly disk: RecentDelays;
  readonly #tickMs: number;
  #writingMs = 0;
  #blockedMs = 0;

  constructor(tickMs: number, clock: Clock) {
    this.#tickMs = tickMs;
    this.starved = new RecentDelays(clock);
    this.disk = new RecentDelays(clock);
  }

  /** How long the current write had been running at the last tick, without the pauses of this process. */
  get writingMs(): number {
    return this.#writingMs;
  }

  /**
   * `passedMs` is the time since the last tick, `pendingMs` the age of the current write, and `blockedMs` the time for
   * which all writes so far have blocked the event loop.
   */
  tick(passedMs: number, pendingMs: number, blockedMs: number): void {
    const byDiskMs = blockedMs - this.#blockedMs;
    this.#blockedMs = blockedMs;
    this.starved.add(passedMs - this.#tickMs - byDiskMs);
    this.disk.add(byDiskMs);
    if (pendingMs < passedMs) {
      this.disk.add(this.#writingMs);
      this.#writingMs = 0;
    }
    this.#writingMs += Math.min(pendingMs, this.#tickMs);
  }

  longestWithin(periodMs: number): Pick<DelayReport, "starvedMs" | "diskMs"> {
    const hangingMs = this.#writingMs > 2 * this.#tickMs ? Math.round(this.#writingMs) : 0;
    return {
      starvedMs: this.starved.longestWithin(periodMs),
      diskMs: Math.max(hangingMs, this.disk.longestWithin(periodMs)),
    };
  }
}
