import type { Route } from "../../../../../gen/skep/Route.ts";
import type { RouteCount } from "../../../../../gen/skep/RouteCount.ts";
import type { Traffic } from "../../../../../gen/skep/Traffic.ts";
import { addLatency, type LatencyBuckets } from "../../../../../model/routes/latency-buckets.ts";
import { addOutcomes, noOutcomes } from "../../../../../model/routes/route-outcomes.ts";
import { RateWindow } from "../rate-window.ts";
import { nextFailing, unwatched, usualErrorsPercent } from "./failing.ts";
import { nextSlowness, stepMs, unjudged } from "./slowness.ts";

/** The upper ends of the exported buckets. Each is also the end of a fine bucket, so their counts are exact. */
export const histogramBoundsMs = [
  5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
];

/** What a route has answered since this manager became the leader. */
export interface RouteTotals {
  requests: number;
  errors: number;
  /** The requests that have a latency, and its sum: a histogram's `_count` and `_sum`. */
  timed: number;
  latencySeconds: number;
  /** For each of `histogramBoundsMs`, the requests that took at most so long. */
  within: number[];
}

export function emptyTotals(): RouteTotals {
  const within = histogramBoundsMs.map(() => 0);
  return { requests: 0, errors: 0, timed: 0, latencySeconds: 0, within };
}

/** Percentiles cover a minute. Those of a few seconds would rest on too few requests. */
const stepsKept = 6;

const emptyStep = () => ({ timely: 0, late: 0, overdueByNode: new Map<string, number>() });

/** The leader's memory of one route. Times are monotonic. */
export class RouteRecord {
  readonly totals = emptyTotals();
  readonly #rates = new RateWindow();
  /** Only the requests with a latency, so that refusals do not lower its mean. */
  readonly #timedRates = new RateWindow();
  /** By the number of their step. */
  readonly #buckets = new Map<number, LatencyBuckets>();
  #stepNumber: number;
  #step = emptyStep();
  #slowness = unjudged;
  #outcomes = noOutcomes();
  #failing = unwatched;
  #bounds: Pick<Route, "slowMs" | "errorsPercent">;

  constructor(route: Route, nowMs: number) {
    this.#bounds = route;
    this.#stepNumber = Math.floor(nowMs / stepMs);
  }

  add(nodeId: string, count: RouteCount, nowMs: number, durationMs: number): void {
    this.#advanceTo(nowMs);
    const { requests, errors, latencySumMs, timely, late, overdue } = count;
    const timed = this.#addBuckets(count);
    this.totals.requests += requests;
    this.totals.errors += errors;
    this.totals.timed += timed;
    this.totals.latencySeconds += latencySumMs / 1_000;
    this.#rates.add(nowMs, durationMs, { id: "", requests, errors, latencyMs: 0 });
    const latencyMs = latencySumMs / Math.max(1, timed);
    this.#timedRates.add(nowMs, durationMs, { id: "", requests: timed, errors: 0, latencyMs });
    this.#step.timely += timely;
    this.#step.late += late;
    if (count.outcomes) addOutcomes(this.#outcomes, count.outcomes);
    if (overdue > 0) this.#step.overdueByNode.set(nodeId, overdue);
  }

  traffic(nowMs: number, seconds: number): Traffic {
    const { latencyMs } = this.#timedRates.traffic(nowMs, seconds);
    return { ...this.#rates.traffic(nowMs, seconds), latencyMs };
  }

  recentBuckets(nowMs: number): LatencyBuckets[] {
    this.#advanceTo(nowMs);
    return [...this.#buckets.values()];
  }

  isSlow(nowMs: number): boolean | undefined {
    this.#advanceTo(nowMs);
    return this.#slowness.isSlow;
  }

  failingPercent(nowMs: number): number | undefined {
    this.#advanceTo(nowMs);
    return this.#failing.percent;
  }

  /** Ends the verdict that the route is failing, and begins the count anew. */
  clearFailures(): void {
    this.#failing = { ...unwatched, percent: 0 };
    this.#outcomes = noOutcomes();
  }

  /** A verdict is forgotten when its bound changes. */
  follow(route: Route): void {
    const before = this.#bounds;
    this.#bounds = route;
    if (route.errorsPercent !== before.errorsPercent) this.#failing = unwatched;
    if (route.slowMs === before.slowMs) return;
    this.#step = emptyStep();
    this.#slowness = unjudged;
  }

  /** Returns how many requests they hold. */
  #addBuckets({ bucketMs, bucketRequests }: RouteCount): number {
    const buckets: LatencyBuckets = this.#buckets.get(this.#stepNumber) ?? new Map();
    this.#buckets.set(this.#stepNumber, buckets);
    const { within } = this.totals;
    let timed = 0;
    for (const [index, ms] of bucketMs.entries()) {
      const requests = bucketRequests[index] ?? 0;
      timed += requests;
      addLatency(buckets, ms, requests);
      for (const [at, boundMs] of histogramBoundsMs.entries()) {
        if (ms <= boundMs) within[at] = (within[at] ?? 0) + requests;
      }
    }
    return timed;
  }

  #advanceTo(nowMs: number): void {
    const steps = Math.floor(nowMs / stepMs) - this.#stepNumber;
    if (steps <= 0) return;
    const { timely, late, overdueByNode } = this.#step;
    const overdue = [...overdueByNode.values()].reduce((sum, one) => sum + one, 0);
    this.#slowness = nextSlowness(this.#slowness, { timely, late, overdue }, steps * stepMs);
    this.#step = emptyStep();
    const { errorsPercent = usualErrorsPercent } = this.#bounds;
    this.#failing = nextFailing(this.#failing, this.#outcomes, errorsPercent, steps * stepMs);
    this.#outcomes = noOutcomes();
    this.#stepNumber += steps;
    for (const number of this.#buckets.keys()) {
      if (number <= this.#stepNumber - stepsKept) this.#buckets.delete(number);
    }
  }
}
