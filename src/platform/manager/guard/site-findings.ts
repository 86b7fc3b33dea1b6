import { isDeepStrictEqual } from "node:util";
import { findingName } from "../../../api/syntax/findings.ts";
import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { fewNames, groupBy } from "../../../base/lists.ts";
import type { Maintenance } from "../../../gen/skep/Maintenance.ts";
import type { Route } from "../../../gen/skep/Route.ts";
import type { Finding } from "./finding.ts";
import type { RoutedService } from "./guarded-state.ts";
import { lostRestrictions } from "./lost-restrictions.ts";

interface Site {
  readonly route: Route;
  readonly service: RoutedService;
}

interface SiteLoss {
  readonly kind: Finding["kind"];
  /** The beginning of the finding's name, if it is not the kind. */
  readonly prefix?: string;
  /** The rest of a sentence that begins with "site a.test loses". */
  readonly loss: string;
  readonly advice?: string;
}

/**
 * Finds sites that lose their route, an access restriction or their last task. Compares by site rather than by service,
 * so that moving a route between services is not reported.
 */
export function siteFindings(
  before: readonly RoutedService[],
  after: readonly RoutedService[],
  maintenance: readonly Pick<Maintenance, "host" | "stack">[] = [],
): Finding[] {
  if (isDeepStrictEqual(before, after)) return [];
  const next = sitesOf(after);
  return [...sitesOf(before)].flatMap(([name, site]) => {
    const { stack } = site.service;
    const isInMaintenance = maintenance.some(
      (entry) => entry.host === site.route.host && entry.stack === stack,
    );
    return lossesOf(site, next.get(name) ?? fallbackSite(site, next))
      .filter(({ kind }) => kind !== "last-task" || !isInMaintenance)
      .map(({ kind, prefix = kind, loss, advice = "" }) => ({
        kind,
        name: findingName(prefix, name),
        stack,
        service: site.service.name,
        text: `site ${name} loses ${loss}`,
        advice,
      }));
  });
}

function lossesOf({ route, service }: Site, next: Site | undefined) {
  const losses: SiteLoss[] = [];
  if (next === undefined)
    losses.push({ kind: "route", loss: `the route to service ${service.name}` });
  // A redirect needs no task, and shows no content.
  if (next === undefined || next.route.redirectTo) return losses;
  const lost = groupBy(lostRestrictions(route, next.route), (option) => option.replace(/=.*/, ""));
  for (const [prefix, options] of lost)
    losses.push({
      kind: "access",
      prefix,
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

/**
 * The parent path or wildcard route that takes over a removed route's requests, if it has the same service and port.
 */
function fallbackSite(
  { route, service }: Site,
  sites: ReadonlyMap<string, Site>,
): Site | undefined {
  const segments = route.path.split("/");
  // Longest first: "/a/b", "/a", "".
  const paths = segments.map((_, dropped) =>
    segments.slice(0, segments.length - dropped).join("/"),
  );
  const wildcardHost = route.host.replace(/^[^.]+/, "*");
  const [fallback] = [route.host, wildcardHost].flatMap((host) =>
    paths.flatMap((path) => sites.get(routeName({ host, path })) ?? []),
  );
  return fallback?.service.name === service.name && fallback.route.port === route.port
    ? fallback
    : undefined;
}
