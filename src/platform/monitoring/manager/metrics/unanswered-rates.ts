import type { TaskWaits } from "../../../../gen/skep/TaskWaits.ts";
import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import { RateWindow } from "./rate-window.ts";

/**
 * Tracks the requests that a task did not answer. Without these, a task that hangs or refuses connections would show no
 * errors.
 */
export class UnansweredRates {
  /** Dropped, refused and abandoned requests. Those that the client abandoned are not counted as errors. */
  readonly #ended = new RateWindow();
  /** Counts seconds spent waiting, so its rate is the mean number of waiting requests. */
  readonly #waited = new RateWindow();

  add(nowMs: number, durationMs: number, waits: TaskWaits): void {
    const { id, waiting, abandoned, dropped, refused = 0 } = waits;
    const count = (requests: number, errors: number) => ({ id, requests, errors, latencyMs: 0 });
    this.#ended.add(nowMs, durationMs, count(dropped + refused + abandoned, dropped + refused));
    this.#waited.add(nowMs, durationMs, count((waiting * durationMs) / 1_000, 0));
  }

  /** Adds the unanswered requests to the rates of the answered ones. */
  addTo(answered: Traffic, nowMs: number, seconds: number): Traffic {
    const ended = this.#ended.traffic(nowMs, seconds);
    // Clients also disconnect for their own reasons, so abandoned requests only count if the task answers none at all.
    const failed = answered.requestsPerSecond > 0 ? ended.errorsPerSecond : ended.requestsPerSecond;
    const waiting = Math.round(this.#waited.traffic(nowMs, seconds).requestsPerSecond);
    return {
      ...answered,
      requestsPerSecond: answered.requestsPerSecond + failed,
      errorsPerSecond: answered.errorsPerSecond + failed,
      ...(waiting > 0 && { waiting }),
    };
  }
}
