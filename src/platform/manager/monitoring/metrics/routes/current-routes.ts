import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { Traffic } from "../../../../../gen/skep/Traffic.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import { usageIntervalMs } from "../../../../../model/usage.ts";
import { noTraffic } from "../rate-window.ts";
import type { RouteRecords } from "./route-records.ts";

/** A service may have a thousand routes. Beyond so many, those that nobody has visited get no curve of zeros. */
const unvisitedMax = 20;

/** The traffic of a service's routes by their names, for the curves. `whole` is that of the service, if it is known. */
export function currentRoutes(
  { id, spec }: Service,
  whole: Traffic | null | undefined,
  records: Pick<RouteRecords, "trafficOf">,
): Map<string, Traffic> {
  const found = new Map<string, Traffic>();
  if (!whole) return found;
  const names = routesOf(spec?.annotations?.labels).map(routeName);
  for (const name of names) {
    const traffic = records.trafficOf(id, name, usageIntervalMs / 1_000);
    if (traffic) found.set(name, traffic);
  }
  // Older nodes do not tell routes apart. That is a gap, and no time without visitors.
  if (found.size === 0 && whole.requestsPerSecond > 0) return found;
  for (const name of names.slice(0, unvisitedMax)) found.set(name, found.get(name) ?? noTraffic);
  return found;
}
