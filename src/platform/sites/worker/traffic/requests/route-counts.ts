import type { RouteCount } from "../../../../../gen/skep/RouteCount.ts";
import type { RouteOutcomes } from "../../../../../gen/skep/RouteOutcomes.ts";
import type { RouteRef } from "../../../../../gen/skep/RouteRef.ts";
import { addLatency, type LatencyBuckets } from "../../../model/latency-buckets.ts";
import { addOutcomes, noOutcomes } from "../../../model/route-outcomes.ts";
import type { SampledRequest } from "./read-requests.ts";

/** An active route. `slowMs` is the latency above which its requests count as late. */
export interface WatchedRoute extends RouteRef {
  readonly slowMs: number | undefined;
}

interface RouteAccumulator extends Omit<RouteCount, "bucketMs" | "bucketRequests"> {
  readonly buckets: LatencyBuckets;
  readonly outcomes: RouteOutcomes;
}

/** The leader accepts 64 KiB. */
const reportBytesMax = 56_000;
/** Estimated encoded sizes. */
const bytesPer = { route: 100, bucket: 10, client: 70 };
/** A client that disconnects sooner than this is not counted as a failure of the route. */
const abandonThresholdMs = 4_000;
/** Limits for remembering which paths are normally slow. */
const slowPaths = { countMax: 1_000, ms: 3_600_000 };

/** Per-route request counts that have not been reported to the leader yet. */
export class RouteCounts {
  readonly #counts = new Map<WatchedRoute, RouteAccumulator>();
  /** The ids of the requests that were counted as late while they waited. */
  #overdue = new Set<string>();

  readonly #slowestResponses = new Map<
    string,
    { readonly latencyMs: number; readonly atMs: number }
  >();

  addEnded(route: WatchedRoute, request: SampledRequest): void {
    const { id, weight, outcome, latencyMs, client, browser } = request;
    const count = this.#countOf(route);
    if (outcome === "served" || outcome === "clientErrors") count.outcomes.good += weight;
    if (outcome === "errors" || this.#isClientTimeout(request))
      addOutcomes(count.outcomes, {
        good: 0,
        failed: weight,
        byClient: { [`${client} ${browser}`]: weight },
      });
    count.requests += weight;
    if (outcome === "errors") count.errors += weight;
    if (latencyMs === undefined) return;
    addLatency(count.buckets, latencyMs, weight);
    count.latencySumMs += weight * latencyMs;
    if (!route.slowMs) return;
    const wasCountedAsLate = this.#overdue.delete(id);
    if (wasCountedAsLate) return;
    if (latencyMs > route.slowMs) count.late += weight;
    // A fast error or an early disconnect is no evidence that the route is fast.
    else if (outcome !== "errors" && outcome !== "unanswered") count.timely += weight;
  }

  /** Sets the in-flight requests that have already exceeded their route's `slowMs`. */
  setOverdue(requests: readonly (readonly [WatchedRoute, SampledRequest])[]): void {
    for (const [route, { id, weight }] of requests) {
      const count = this.#countOf(route);
      count.overdue += weight;
      if (!this.#overdue.has(id)) count.late += weight;
    }
    this.#overdue = new Set(requests.map(([, { id }]) => id));
  }

  /** Returns the counts, split into reports by estimated encoded size, and resets them. */
  take(): RouteCount[][] {
    const reports: RouteCount[][] = [];
    let bytes = 0;
    for (const { buckets, ...count } of this.#counts.values()) {
      if (reports.length === 0 || bytes >= reportBytesMax) {
        reports.push([]);
        bytes = 0;
      }
      bytes +=
        bytesPer.route +
        count.route.length +
        bytesPer.bucket * buckets.size +
        bytesPer.client * Object.keys(count.outcomes.byClient).length;
      reports
        .at(-1)
        ?.push({ ...count, bucketMs: [...buckets.keys()], bucketRequests: [...buckets.values()] });
    }
    this.#counts.clear();
    return reports;
  }

  /** Whether the client gave up after an unusually long wait. Learns each path's latency, to exempt long polls. */
  #isClientTimeout({ routeKey, path, outcome, latencyMs = 0, atMs }: SampledRequest): boolean {
    if (latencyMs < abandonThresholdMs) return false;
    const key = `${routeKey} ${path}`;
    const slowest = this.#slowestResponses.get(key);
    const usualMs = slowest && atMs - slowest.atMs < slowPaths.ms ? slowest.latencyMs : 0;
    // A response that is nearly as slow as the slowest one renews the entry.
    if (outcome === "served" && latencyMs > 0.9 * usualMs) {
      if (this.#slowestResponses.size >= slowPaths.countMax) this.#slowestResponses.clear();
      this.#slowestResponses.set(key, { latencyMs, atMs });
    }
    return outcome === "unanswered" && latencyMs > usualMs;
  }

  #countOf(watched: WatchedRoute): RouteAccumulator {
    const { serviceId, route } = watched;
    const count = this.#counts.get(watched) ?? {
      serviceId,
      route,
      requests: 0,
      errors: 0,
      buckets: new Map(),
      latencySumMs: 0,
      timely: 0,
      late: 0,
      overdue: 0,
      outcomes: noOutcomes(),
    };
    this.#counts.set(watched, count);
    return count;
  }
}
