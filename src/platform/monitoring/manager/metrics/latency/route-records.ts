import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Clock } from "../../../../../base/clock.ts";
import type { Percentiles } from "../../../../../gen/skep/Percentiles.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import type { RouteCount } from "../../../../../gen/skep/RouteCount.ts";
import type { RouteOutcomes } from "../../../../../gen/skep/RouteOutcomes.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { Traffic } from "../../../../../gen/skep/Traffic.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import { isScaledToZero } from "../../../../../model/stopped-service.ts";
import type { Store } from "../../../../../store/store.ts";
import { percentilesOf } from "../../../../sites/model/latency-buckets.ts";
import type { Period } from "./replacements.ts";
import { emptyTotals, RouteRecord, type RouteTotals } from "./route-record.ts";

export interface RouteRecordsDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Pick<Clock, "monotonic">;
}

interface ServiceRoutes {
  readonly routes: readonly Route[];
  readonly hasNoReplicas: boolean;
  readonly byName: ReadonlyMap<string, Route>;
  readonly records: Map<string, RouteRecord>;
}

/**
 * Per-route traffic statistics across all nodes, keyed by service id and `routeName`. A record is created on a route's
 * first request or threshold check, and dropped when the route is removed from the spec.
 */
export class RouteRecords {
  readonly #deps: RouteRecordsDeps;
  readonly #services = new Map<string, ServiceRoutes>();

  constructor(deps: RouteRecordsDeps) {
    this.#deps = deps;
  }

  /** Impossible values and unknown routes are ignored. */
  report(nodeId: string, counts: readonly RouteCount[], durationMs: number): void {
    const nowMs = this.#deps.clock.monotonic();
    for (const count of counts.filter(isPlausible)) {
      const service = this.#deps.store.view().get("service", count.serviceId);
      const outcomes = service ? countedOutcomes(service, count) : null;
      this.#getOrCreate(count.serviceId, count.route)?.add(
        nodeId,
        { ...count, outcomes },
        nowMs,
        durationMs,
      );
    }
  }

  /** For Prometheus's counters and histograms. */
  totalsOf(serviceId: string, route: string): Readonly<RouteTotals> {
    return this.#serviceRoutes(serviceId)?.records.get(route)?.totals ?? emptyTotals();
  }

  /** The recent means and percentiles, or undefined if this leader has seen no request. */
  trafficOf(serviceId: string, route: string, seconds: number): Traffic | undefined {
    const record = this.#serviceRoutes(serviceId)?.records.get(route);
    if (!record?.totals.requests) return undefined;
    const nowMs = this.#deps.clock.monotonic();
    const percentiles = percentilesOf(record.recentBuckets(nowMs));
    return { ...record.traffic(nowMs, seconds), ...(percentiles && { percentiles }) };
  }

  /** The latency percentiles across all of the service's routes. */
  percentilesOf(serviceId: string): Percentiles | undefined {
    const records = this.#services.has(serviceId) && this.#serviceRoutes(serviceId)?.records;
    if (!records) return undefined;
    const nowMs = this.#deps.clock.monotonic();
    return percentilesOf([...records.values()].flatMap((record) => record.recentBuckets(nowMs)));
  }

  /** Whether the route exceeds its latency threshold. Undefined while there is too little data. */
  isSlow(serviceId: string, route: string): boolean | undefined {
    return this.#getOrCreate(serviceId, route)?.isSlow(this.#deps.clock.monotonic());
  }

  /** The error rate if the route is failing, 0 if it is healthy, or undefined while there is too little data. */
  failingPercent(serviceId: string, route: string, wasFailing: boolean): number | undefined {
    // A route that is stored as failing needs a record even without requests, or it could never become healthy.
    const record = wasFailing
      ? this.#getOrCreate(serviceId, route)
      : this.#serviceRoutes(serviceId)?.records.get(route);
    return record?.failingPercent(this.#deps.clock.monotonic());
  }

  /** Drops the service's errors and delays if they all lie in one of these periods, which are relative to now. */
  forget(serviceId: string, periods: readonly Period[]): void {
    for (const record of this.#services.get(serviceId)?.records.values() ?? [])
      record.forget(periods, this.#deps.clock.monotonic());
  }

  remove(serviceId: string): void {
    this.#services.delete(serviceId);
  }

  #getOrCreate(serviceId: string, route: string): RouteRecord | undefined {
    const known = this.#serviceRoutes(serviceId);
    const spec = known?.byName.get(route);
    if (!known || !spec) return undefined;
    const record = known.records.get(route) ?? new RouteRecord(spec, this.#deps.clock.monotonic());
    known.records.set(route, record);
    return record;
  }

  /** The service's cached routes and records. Rebuilt when its routes change, or it is scaled to or from zero. */
  #serviceRoutes(id: string): ServiceRoutes | undefined {
    const service = this.#deps.store.view().get("service", id);
    const routes = routesOf(service?.spec?.annotations?.labels);
    const hasNoReplicas = service !== undefined && isScaledToZero(service);
    const before = this.#services.get(id);
    if (before?.routes === routes && before.hasNoReplicas === hasNoReplicas) return before;
    this.#services.delete(id);
    if (routes.length === 0) return undefined;
    const byName = new Map(routes.map((route) => [routeName(route), route]));
    const records = new Map([...(before?.records ?? [])].filter(([name]) => byName.has(name)));
    for (const [name, route] of byName) records.get(name)?.updateThresholds(route);
    if (before?.hasNoReplicas !== hasNoReplicas)
      for (const record of records.values()) record.clearFailures();
    const known = { routes, hasNoReplicas, byName, records };
    this.#services.set(id, known);
    return known;
  }
}

function countedOutcomes(service: Service, { outcomes }: RouteCount): RouteOutcomes | null {
  if (!outcomes || service.pendingDelete || service.stopped) return null;
  // With zero replicas, failures are never a client's fault, so disable the filter for outlier clients.
  if (isScaledToZero(service)) return { ...outcomes, byClient: {} };
  // An outage is reported separately.
  return service.outage ? null : outcomes;
}

function isPlausible({ requests, errors, latencySumMs }: RouteCount): boolean {
  const dayMs = 86_400_000;
  return errors <= requests && latencySumMs >= 0 && latencySumMs <= requests * dayMs;
}
