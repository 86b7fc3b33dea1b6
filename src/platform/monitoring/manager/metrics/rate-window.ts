import type { Traffic } from "../../../../gen/skep/Traffic.ts";
import type { TrafficCount } from "../../../../gen/skep/TrafficCount.ts";

/** Rates exclude the most recent seconds, whose reports may still be in flight. */
export const lagSeconds = 3;
export const noTraffic: Traffic = {
  requestsPerSecond: 0,
  errorsPerSecond: 0,
  latencyMs: Number.NaN,
};
const windowSeconds = 16;
/** Values per second: requests, errors and total latency in ms. */
const width = 3;

/** A sliding window of recent traffic in one-second buckets, merged from all nodes' reports. */
export class RateWindow {
  readonly #ring = new Float32Array(windowSeconds * width);
  #lastSecond = 0;

  /** Spreads the count evenly over its time, so that rates do not depend on when the reports arrive. */
  add(nowMs: number, durationMs: number, { requests, errors, latencyMs }: TrafficCount): void {
    const last = this.#advanceTo(nowMs);
    const fromMs = nowMs - durationMs;
    const first = Math.max(0, last - windowSeconds + 1, Math.floor(fromMs / 1_000));
    for (let second = first; second <= last; second += 1) {
      const overlapMs = Math.min(nowMs, (second + 1) * 1_000) - Math.max(fromMs, second * 1_000);
      for (const [index, value] of [requests, errors, requests * latencyMs].entries()) {
        const offset = offsetOf(second) + index;
        this.#ring[offset] = (this.#ring[offset] ?? 0) + (value * overlapMs) / durationMs;
      }
    }
  }

  /** The average traffic over `seconds`, which must be at most 12. */
  traffic(nowMs: number, seconds: number): Traffic {
    const end = this.#advanceTo(nowMs) - lagSeconds;
    const sum = (index: number): number => {
      let total = 0;
      for (let second = Math.max(0, end - seconds + 1); second <= end; second += 1) {
        total += this.#ring[offsetOf(second) + index] ?? 0;
      }
      return total;
    };
    const [requests, errors, totalLatencyMs] = [sum(0), sum(1), sum(2)];
    return {
      requestsPerSecond: requests / seconds,
      errorsPerSecond: errors / seconds,
      latencyMs: totalLatencyMs / requests,
    };
  }

  /** Clears the buckets of the seconds that have begun since the last call, and returns the current second. */
  #advanceTo(nowMs: number): number {
    const now = Math.floor(nowMs / 1_000);
    for (
      let second = Math.max(this.#lastSecond + 1, now - windowSeconds + 1);
      second <= now;
      second += 1
    ) {
      this.#ring.fill(0, offsetOf(second), offsetOf(second) + width);
    }
    this.#lastSecond = now;
    return now;
  }
}

function offsetOf(second: number): number {
  return (second % windowSeconds) * width;
}
