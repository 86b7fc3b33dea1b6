import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { Traffic } from "../../../../../gen/skep/Traffic.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import { usageIntervalMs } from "../../../../../model/usage.ts";
import { noTraffic } from "../rate-window.ts";
import type { RouteRecords } from "./route-records.ts";

/** A service may have a thousand routes. Only the first few get an all-zero time series while they have no requests. */
const idleRoutesMax = 20;

/** The current traffic of a service's routes by route name, for the time series. */
export function currentRoutes(
  { id, spec }: Service,
  serviceTraffic: Traffic | null | undefined,
  records: Pick<RouteRecords, "trafficOf">,
): Map<string, Traffic> {
  const found = new Map<string, Traffic>();
  if (!serviceTraffic) return found;
  const names = routesOf(spec?.annotations?.labels).map(routeName);
  for (const name of names) {
    const traffic = records.trafficOf(id, name, usageIntervalMs / 1_000);
    if (traffic) found.set(name, traffic);
  }
  // If the service has traffic but none of its routes does, record a gap rather than zero traffic.
  if (found.size === 0 && serviceTraffic.requestsPerSecond > 0) return found;
  for (const name of names.slice(0, idleRoutesMax)) found.set(name, found.get(name) ?? noTraffic);
  return found;
}
