import { accessOptions, protectionOptions } from "../../../../../api/syntax/routes/protections.ts";
import { parseRoute, routeName, routeText } from "../../../../../api/syntax/routes/route-text.ts";
import type { ServiceSpec } from "../../../../../gen/skep/ServiceSpec.ts";
import { canUseFeature } from "../../../../../manager/features/use-feature.ts";
import { routeInheritance } from "../../../../../model/features/features.ts";
import type { StoreView } from "../../../../../store/store-view.ts";
import { type FormerRoute, ownerOfSpec, type RouteOwner } from "./route-owners.ts";
import { enclosingNames, type Site, siteFinder, sitesInEffect } from "./sites-in-effect.ts";

/** The next specs of services, by their names; null for a removal. */
export type PlannedSpecs = ReadonlyMap<string, ServiceSpec | null>;

export interface WriteKind {
  /** Whether the written services begin to inherit, if they do not yet. */
  readonly startsInheritance: boolean;
  /** The state in which a route's protections outlast it; undefined if they do not. */
  readonly stateOf?: (site: Site) => FormerRoute["state"] | undefined;
  /** The services as a release in progress will leave them. A new path inherits before its shorter route is written. */
  readonly announced?: readonly RouteOwner[] | undefined;
}

export function writeKindIn(view: StoreView): WriteKind {
  return { startsInheritance: canUseFeature(view, routeInheritance) };
}

/** The services after a write. Each remembers the removed routes that have protected one of its own. */
export function planOwners(
  before: readonly RouteOwner[],
  planned: PlannedSpecs,
  { startsInheritance, stateOf = () => "REMOVED_INHERITED", announced = [] }: WriteKind,
): RouteOwner[] {
  const earlier = new Map(before.map((owner) => [owner.name, owner]));
  const owners = new Map(earlier);
  for (const [name, spec] of planned) {
    const inherits = startsInheritance || Boolean(earlier.get(name)?.inherits);
    if (spec === null) owners.delete(name);
    else owners.set(name, { ...ownerOfSpec(spec), inherits, removed: [] });
  }
  const after = [...owners.values()];
  const removed = [...removedRoutes(before, after, stateOf), ...announcedRoutes(before, announced)];
  return after.map((owner) => {
    // The routes before the write count too, because an automatic rollback may restore them.
    const routes = [...owner.routes, ...(earlier.get(owner.name)?.routes ?? [])];
    const enclosing = new Set(routes.flatMap(enclosingNames));
    const kept = removed.flatMap(({ entry, stack, holder }): FormerRoute | [] => {
      if (stack !== owner.stack || !owner.inherits) return [];
      const isServed = entry.state === "REMOVED_SERVED";
      if (isServed && holder === owner.name && isCovered(entry, owner)) return entry;
      if (!enclosing.has(routeName(entry.route))) return [];
      return isServed ? { ...entry, state: "REMOVED_INHERITED" } : entry;
    });
    return { ...owner, removed: kept };
  });
}

function removedRoutes(
  before: readonly RouteOwner[],
  after: readonly RouteOwner[],
  stateOf: NonNullable<WriteKind["stateOf"]>,
) {
  const sites = sitesInEffect(before);
  const next = sitesInEffect(after.map((owner) => ({ ...owner, removed: [] })));
  const removed = new Map<string, { entry: FormerRoute; stack: string; holder: string }>();
  for (const { name: holder, stack, routes, removed: entries } of before) {
    const enclosing = new Set(routes.flatMap(enclosingNames));
    for (const entry of entries) {
      const name = routeName(entry.route);
      const isServed = entry.state === "REMOVED_SERVED";
      if (isServed || (enclosing.has(name) && !removed.has(name)))
        removed.set(name, { entry, stack, holder });
    }
  }
  for (const [name, site] of sites) {
    const { service, written } = site;
    const successor = next.get(name);
    if (!service.routes.includes(written) || successor?.service.name === service.name) continue;
    const state = stateOf(site);
    if (state === undefined || (successor && state !== "REMOVED_REPLACED")) continue;
    const entry = formerRoute(site, state === "REMOVED_REPLACED" && !successor ? undefined : state);
    if (entry) removed.set(name, { entry, stack: service.stack, holder: service.name });
    else removed.delete(name);
  }
  return [...removed.values()];
}

// Only those without any path so far, so that the undo of the release leaves no trace of them.
function announcedRoutes(before: readonly RouteOwner[], announced: readonly RouteOwner[]) {
  if (announced.length === 0) return [];
  const existing = new Set(before.flatMap(({ routes }) => routes.flatMap(enclosingNames)));
  return [...sitesInEffect(announced)].flatMap(([name, site]) => {
    const entry = existing.has(name) ? undefined : formerRoute(site);
    return entry ? { entry, stack: site.service.stack, holder: site.service.name } : [];
  });
}

/** Undefined if the route protects nothing by itself. */
function formerRoute(
  { written, sources }: Site,
  state: FormerRoute["state"] = "REMOVED_INHERITED",
): FormerRoute | undefined {
  const name = routeName(written);
  const options = accessOptions.flatMap((option) => {
    const route = sources[option]?.route;
    return route && routeName(route) === name ? protectionOptions(route, option) : [];
  });
  if (options.length === 0) return undefined;
  const text =
    state === "REMOVED_SERVED"
      ? routeText(written)
      : [`${name}:${written.port || 80}`, ...options].join(",");
  return { text, state, route: parseRoute(text) };
}

/** Whether the service would still answer the requests of the removed route, through a shorter one. */
function isCovered({ route }: Pick<FormerRoute, "route">, owner: RouteOwner): boolean {
  const fallback = siteFinder(sitesInEffect([{ ...owner, removed: [] }]))(route);
  return fallback?.route.port === route.port && routeName(fallback.route) !== routeName(route);
}
