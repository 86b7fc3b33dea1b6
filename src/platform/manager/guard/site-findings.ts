import { isDeepStrictEqual } from "node:util";
import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { fewNames } from "../../../base/lists.ts";
import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";
import type { Maintenance } from "../../../gen/skep/Maintenance.ts";
import type { Route } from "../../../gen/skep/Route.ts";
import { groupFindings, type SiteLoss } from "./group-findings.ts";
import type { RoutedService } from "./guarded-state.ts";
import { lostRestrictions } from "./lost-restrictions.ts";

interface Site {
  readonly route: Route;
  readonly service: RoutedService;
}

/** Pure: what the sites lose. It follows each site rather than each service, so a route may move between services. */
export function siteFindings(
  before: readonly RoutedService[],
  after: readonly RoutedService[],
  maintenance: readonly Pick<Maintenance, "host" | "stack">[] = [],
): GuardFinding[] {
  if (isDeepStrictEqual(before, after)) return [];
  const next = sitesOf(after);
  const losses = [...sitesOf(before)].flatMap(([name, site]) => {
    const { stack } = site.service;
    const isInMaintenance = maintenance.some(
      (entry) => entry.host === site.route.host && entry.stack === stack,
    );
    return lossesOf(site, next.get(name) ?? widerSite(site, next))
      .filter(({ kind }) => kind !== "last-task" || !isInMaintenance)
      .map((loss) => ({ ...loss, stack, site: name }));
  });
  return groupFindings(losses);
}

function lossesOf({ route, service }: Site, next: Site | undefined) {
  const losses: Pick<SiteLoss, "kind" | "loss" | "advice">[] = [];
  if (next === undefined)
    losses.push({ kind: "route", loss: `the route to service ${service.name}` });
  // A redirect needs no task, and shows no content.
  if (next === undefined || next.route.redirectTo) return losses;
  const options = lostRestrictions(route, next.route);
  if (options.length > 0)
    losses.push({
      kind: "access",
      loss: `the protection of ${fewNames(options, 5)}`,
      advice: "a route is replaced as a whole, so repeat all options that it should keep",
    });
  if (service.wantsTasks && !next.service.wantsTasks)
    losses.push({
      kind: "last-task",
      loss: `the last task of service ${next.service.name}, so visitors get 503`,
    });
  return losses;
}

function sitesOf(services: readonly RoutedService[]): Map<string, Site> {
  const sites = new Map<string, Site>();
  for (const service of services)
    for (const route of service.routes)
      if (!sites.has(routeName(route))) sites.set(routeName(route), { route, service });
  return sites;
}

/** The shorter path or the wildcard that gets the requests of a removed route, if it leads to the same server. */
function widerSite({ route, service }: Site, sites: ReadonlyMap<string, Site>): Site | undefined {
  const segments = route.path.split("/");
  const paths = segments.map((_, dropped) =>
    segments.slice(0, segments.length - dropped).join("/"),
  );
  const [wider] = [route.host, route.host.replace(/^[^.]+/, "*")].flatMap((host) =>
    paths.flatMap((path) => sites.get(routeName({ host, path })) ?? []),
  );
  return wider?.service.name === service.name && wider.route.port === route.port
    ? wider
    : undefined;
}
