import type { TaskWaits } from "../../../../gen/skep/TaskWaits.ts";
import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import { RateWindow } from "./rate-window.ts";

/** The recent requests that a task has not answered. Without them, one that hangs or refuses would look flawless. */
export class UnansweredRates {
  /** Its errors leave out the requests whose clients gave up. */
  readonly #ended = new RateWindow();
  /** It counts seconds of waiting, whose rate is the mean number of waiting requests. */
  readonly #waited = new RateWindow();

  add(nowMs: number, durationMs: number, waits: TaskWaits): void {
    const { id, waiting, abandoned, dropped, refused = 0 } = waits;
    const count = (requests: number, errors: number) => ({ id, requests, errors, latencyMs: 0 });
    this.#ended.add(nowMs, durationMs, count(dropped + refused + abandoned, dropped + refused));
    this.#waited.add(nowMs, durationMs, count((waiting * durationMs) / 1_000, 0));
  }

  /** Adds them to the means of the task's answers. */
  addTo(answered: Traffic, nowMs: number, seconds: number): Traffic {
    const ended = this.#ended.traffic(nowMs, seconds);
    // Clients also leave for reasons of their own, so that counts only against a task that answers nobody.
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
