import { isDeepStrictEqual } from "node:util";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { FailingRoute } from "../../../../../gen/skep/FailingRoute.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { SlowRoute } from "../../../../../gen/skep/SlowRoute.ts";
import { isRouted, routesOf } from "../../../../../model/routes/service-routes.ts";
import type { Reconciler } from "../../../../../store/reconcile-loop.ts";
import { defaultErrorsPercent } from "./failing.ts";
import { replacedPeriods } from "./replacements.ts";
import type { RouteRecords } from "./route-records.ts";
import { stepMs } from "./slowness.ts";

export type RouteVerdicts = Pick<RouteRecords, "isSlow" | "failingPercent" | "forget">;

/**
 * Stores the routes that exceed their latency or error threshold ("bound") in `Service.slow_routes` and
 * `failing_routes`. Keyed by service id.
 */
export function boundsReconciler(verdicts: RouteVerdicts): Reconciler {
  return {
    name: "route-bounds",
    *keysOf({ table, object }) {
      if (table === "service" && isWatched(object)) yield object.id;
    },
    allKeys: (view) => [...view.all("service")].filter(isWatched).map(({ id }) => id),
    reconcile(view, key, { nowMs }) {
      const service = view.get("service", key);
      if (service === undefined || !isWatched(service)) return { changes: [] };
      verdicts.forget(key, replacedPeriods(view, service, nowMs));
      // The fields with an underscore are protobuf's presence markers, which must be dropped with their fields.
      const { slowRoutes, _slowRoutes, failingRoutes, _failingRoutes, ...rest } = service;
      const [slow, failing] = [slowRoutesOf(service, verdicts), failingRoutesOf(service, verdicts)];
      // Poll, because traffic counts are not in the store and cause no events.
      const wakeAtMs = nowMs + stepMs / 2;
      if (
        isDeepStrictEqual([slow, failing], [slowRoutes?.routes ?? [], failingRoutes?.routes ?? []])
      )
        return { changes: [], wakeAtMs };
      const next = {
        ...rest,
        ...(slow.length > 0 && { slowRoutes: { routes: slow } }),
        ...(failing.length > 0 && { failingRoutes: { routes: failing } }),
      };
      return { changes: [(tx) => tx.update("service", next)], wakeAtMs };
    },
  };
}

/** Until this leader has enough data, the stored result stands, unless the threshold has been raised. */
function slowRoutesOf(
  { id, spec, slowRoutes, stopped }: Service,
  verdicts: RouteVerdicts,
): SlowRoute[] {
  if (stopped) return [];
  const stored = new Map(slowRoutes?.routes.map(({ route, boundMs }) => [route, boundMs]));
  return routesOf(spec?.annotations?.labels).flatMap((routeSpec) => {
    const [route, boundMs] = [routeName(routeSpec), routeSpec.slowMs];
    if (!boundMs) return [];
    const wasSlow = boundMs <= (stored.get(route) ?? 0);
    const isSlow = verdicts.isSlow(id, route) ?? wasSlow;
    return isSlow ? { route, boundMs } : [];
  });
}

/**
 * Like `slowRoutesOf`, for errors. To save Raft writes, the stored percentage is only updated when it is off by a
 * factor of 1.5.
 */
function failingRoutesOf(service: Service, verdicts: RouteVerdicts): FailingRoute[] {
  if (service.pendingDelete || service.stopped) return [];
  const stored = new Map(service.failingRoutes?.routes.map((route) => [route.route, route]));
  return routesOf(service.spec?.annotations?.labels).flatMap((routeSpec) => {
    const [route, boundPercent] = [
      routeName(routeSpec),
      routeSpec.errorsPercent ?? defaultErrorsPercent,
    ];
    const last = stored.get(route);
    const storedPercent = last && boundPercent <= last.boundPercent ? last.percent : 0;
    const currentPercent =
      verdicts.failingPercent(service.id, route, storedPercent > 0) ?? storedPercent;
    const isNear = currentPercent < 1.5 * storedPercent && storedPercent < 1.5 * currentPercent;
    return currentPercent > 0
      ? { route, boundPercent, percent: isNear ? storedPercent : currentPercent }
      : [];
  });
}

function isWatched({ spec, slowRoutes, failingRoutes }: Service): boolean {
  return Boolean(slowRoutes ?? failingRoutes) || isRouted(spec);
}
