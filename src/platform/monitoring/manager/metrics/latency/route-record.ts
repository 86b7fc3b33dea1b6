import type { Route } from "../../../../../gen/skep/Route.ts";
import type { RouteCount } from "../../../../../gen/skep/RouteCount.ts";
import type { Traffic } from "../../../../../gen/skep/Traffic.ts";
import { addLatency, type LatencyBuckets } from "../../../../sites/model/latency-buckets.ts";
import { addOutcomes, noOutcomes } from "../../../../sites/model/route-outcomes.ts";
import { RateWindow } from "../rate-window.ts";
import { defaultErrorsPercent, initialErrorRateState, nextErrorRateState } from "./failing.ts";
import { isExplainedBy, type Period, withFaultAt } from "./replacements.ts";
import { initialSlowness, nextSlowness, stepMs } from "./slowness.ts";

/**
 * The upper bounds of the exported histogram buckets. Each coincides with an internal bucket bound, so the counts are
 * exact.
 */
export const histogramBoundsMs = [
  5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
];

/** A route's cumulative traffic since this manager became the leader. */
export interface RouteTotals {
  requests: number;
  errors: number;
  /** The requests that have a latency, and its sum: a histogram's `_count` and `_sum`. */
  timed: number;
  latencySeconds: number;
  /** The cumulative request count for each of `histogramBoundsMs`. */
  within: number[];
}

export function emptyTotals(): RouteTotals {
  const within = histogramBoundsMs.map(() => 0);
  return { requests: 0, errors: 0, timed: 0, latencySeconds: 0, within };
}

/** Percentiles cover one minute, because a few seconds have too few requests. */
const percentileSteps = 6;

/** A time step's requests: answered within the latency threshold, answered late, or still waiting past it. */
const emptyStep = () => ({ timely: 0, late: 0, overdueByNode: new Map<string, number>() });

/** The leader's in-memory statistics for one route. Times are monotonic. */
export class RouteRecord {
  readonly totals = emptyTotals();
  readonly #rates = new RateWindow();
  /** Only the requests with a latency, so that refusals do not lower its mean. */
  readonly #timedRates = new RateWindow();
  /** Latency histograms by time step number. */
  readonly #buckets = new Map<number, LatencyBuckets>();
  #stepNumber: number;
  #step = emptyStep();
  #slowness = initialSlowness;
  #outcomes = noOutcomes();
  #failing = initialErrorRateState;
  #bounds: Pick<Route, "slowMs" | "errorsPercent">;
  /** When requests have lately failed, and when they were late. */
  #failures: Period | undefined;
  #delays: Period | undefined;
  /** The time of which this record knows nothing, but from which a stored verdict may stem. */
  readonly #unobserved: Period;

  constructor(route: Route, nowMs: number) {
    this.#unobserved = { fromMs: -Infinity, untilMs: nowMs };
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
    if (count.outcomes?.failed) this.#failures = withFaultAt(this.#failures, nowMs);
    if (late + overdue > 0) this.#delays = withFaultAt(this.#delays, nowMs);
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

  /** Marks the route as not failing and resets its error counts. */
  clearFailures(): void {
    this.#failing = { ...initialErrorRateState, percent: 0 };
    this.#outcomes = noOutcomes();
  }

  /** Resets each detector whose evidence stems from tasks that have been replaced. */
  forget(periods: readonly Period[], nowMs: number): void {
    if (isExplainedBy(periods, this.#failures ?? this.#unobserved, nowMs)) this.clearFailures();
    if (!isExplainedBy(periods, this.#delays ?? this.#unobserved, nowMs)) return;
    this.#step = emptyStep();
    this.#slowness = { ...initialSlowness, isSlow: false };
  }

  /** Applies the route's current thresholds, and resets the detector of any that changed. */
  updateThresholds(route: Route): void {
    const before = this.#bounds;
    this.#bounds = route;
    if (route.errorsPercent !== before.errorsPercent) this.#failing = initialErrorRateState;
    if (route.slowMs === before.slowMs) return;
    this.#step = emptyStep();
    this.#slowness = initialSlowness;
  }

  /** Returns the number of requests in the added buckets. */
  #addBuckets({ bucketMs, bucketRequests }: RouteCount): number {
    const buckets: LatencyBuckets = this.#buckets.get(this.#stepNumber) ?? new Map();
    this.#buckets.set(this.#stepNumber, buckets);
    const { within } = this.totals;
    let timed = 0;
    for (const [index, ms] of bucketMs.entries()) {
      const requests = bucketRequests[index] ?? 0;
      timed += requests;
      addLatency(buckets, ms, requests);
      for (const [boundIndex, boundMs] of histogramBoundsMs.entries()) {
        if (ms <= boundMs) within[boundIndex] = (within[boundIndex] ?? 0) + requests;
      }
    }
    return timed;
  }

  #advanceTo(nowMs: number): void {
    const steps = Math.floor(nowMs / stepMs) - this.#stepNumber;
    if (steps <= 0) return;
    const { timely, late, overdueByNode } = this.#step;
    const overdue = [...overdueByNode.values()].reduce((sum, count) => sum + count, 0);
    this.#slowness = nextSlowness(this.#slowness, { timely, late, overdue }, steps * stepMs);
    this.#step = emptyStep();
    const { errorsPercent = defaultErrorsPercent } = this.#bounds;
    this.#failing = nextErrorRateState(
      this.#failing,
      this.#outcomes,
      errorsPercent,
      steps * stepMs,
    );
    this.#outcomes = noOutcomes();
    this.#stepNumber += steps;
    for (const number of this.#buckets.keys()) {
      if (number <= this.#stepNumber - percentileSteps) this.#buckets.delete(number);
    }
  }
}
