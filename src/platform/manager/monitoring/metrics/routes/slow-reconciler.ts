import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { SlowRoute } from "../../../../../gen/skep/SlowRoute.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import type { Reconciler } from "../../../../../store/reconcile-loop.ts";
import type { RouteRecords } from "./route-records.ts";
import { stepMs } from "./slowness.ts";

export type SlowVerdicts = Pick<RouteRecords, "isSlow">;

/** Writes `Service.slow_routes`. Keys are service ids. */
export function slowReconciler(verdicts: SlowVerdicts): Reconciler {
  return {
    name: "slow-routes",
    *keysOf({ table, object }) {
      if (table === "service" && isWatched(object)) yield object.id;
    },
    allKeys: (view) => [...view.all("service")].filter(isWatched).map(({ id }) => id),
    reconcile(view, key, { nowMs }) {
      const service = view.get("service", key);
      if (service === undefined || !isWatched(service)) return { changes: [] };
      const { slowRoutes, _slowRoutes, ...rest } = service;
      const routes = slowRoutesOf(service, verdicts);
      // The counts are not in the store, and so cause no events.
      const wakeAtMs = nowMs + stepMs / 2;
      if (textOf(routes) === textOf(slowRoutes?.routes ?? [])) return { changes: [], wakeAtMs };
      const next = { ...rest, ...(routes.length > 0 && { slowRoutes: { routes } }) };
      return { changes: [(tx) => tx.update("service", next)], wakeAtMs };
    },
  };
}

/** Until this leader has a verdict, the stored one holds, unless the bound has been raised. */
function slowRoutesOf(
  { id, spec, slowRoutes, stopped }: Service,
  verdicts: SlowVerdicts,
): SlowRoute[] {
  if (stopped) return [];
  const stored = new Map(slowRoutes?.routes.map(({ route, boundMs }) => [route, boundMs]));
  return routesOf(spec?.annotations?.labels).flatMap((one) => {
    const [route, boundMs] = [routeName(one), one.slowMs];
    if (!boundMs) return [];
    const wasSlow = boundMs <= (stored.get(route) ?? 0);
    return (verdicts.isSlow(id, route) ?? wasSlow) ? { route, boundMs } : [];
  });
}

function isWatched({ spec, slowRoutes }: Service): boolean {
  return Boolean(slowRoutes) || routesOf(spec?.annotations?.labels).some(({ slowMs }) => slowMs);
}

function textOf(routes: readonly SlowRoute[]): string {
  return routes.map(({ route, boundMs }) => `${route} ${boundMs}`).join();
}
