import {
  type AccessOption,
  accessOptions,
  hasProtection,
  turnsOff,
} from "../../../../../api/syntax/routes/protections.ts";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import type { RouteOwner } from "./route-owners.ts";

/** A route that gets requests. */
export interface Site<Owner extends RouteOwner = RouteOwner> {
  /** With the login and the address lists that are in effect. */
  readonly route: Route;
  readonly written: Route;
  readonly service: Owner;
  /** The nearest route that sets each option, or turns it off. */
  readonly sources: Partial<Record<AccessOption, Source>>;
}

export interface Source {
  readonly route: Route;
  readonly isRemoved: boolean;
}

/** By route name. */
export type Sites<Owner extends RouteOwner = RouteOwner> = ReadonlyMap<string, Site<Owner>>;

/**
 * Resolves conflicts and inheritance. `services` are ordered oldest first. A host belongs to one stack, so nothing is
 * inherited from another stack.
 */
export function sitesInEffect<Owner extends RouteOwner>(services: readonly Owner[]): Sites<Owner> {
  const winners = winningRoutes(services);
  const removed = new Map(
    services.flatMap(({ removed, stack }) =>
      removed.map((entry) => [`${stack} ${routeName(entry.route)}`, entry] as const),
    ),
  );
  const sourcesAt = (name: string, stack: string): Source[] => {
    const [present, former] = [winners.get(name), removed.get(`${stack} ${name}`)];
    const applies = former && (present === undefined || former.state === "REMOVED_REPLACED");
    return [
      ...(applies ? [{ route: former.route, isRemoved: true }] : []),
      ...(present ? [{ route: present.written, isRemoved: present.isRemoved }] : []),
    ];
  };
  return new Map(
    [...winners].map(([name, { written, service, isRemoved }]) => {
      const chain = service.inherits
        ? enclosingNames(written).flatMap((enclosing) => sourcesAt(enclosing, service.stack))
        : [{ route: written, isRemoved }];
      return [name, { written, service, ...inherit(written, chain) }];
    }),
  );
}

/** The routes of a service as the proxies get them. One that another service has won stays as it is written. */
export function routesInEffect({ name, routes, removed }: RouteOwner, sites: Sites): Route[] {
  const inEffect = (route: Route) => {
    const site = sites.get(routeName(route));
    return site?.service.name === name ? site.route : undefined;
  };
  const served = removed.flatMap(({ route, state }) =>
    state === "REMOVED_SERVED" ? (inEffect(route) ?? []) : [],
  );
  return [...new Set([...routes.map((route) => inEffect(route) ?? route), ...served])];
}

/** The site that gets the requests for an address, as the proxy chooses it. */
export function siteFinder<Owner extends RouteOwner>(sites: Sites<Owner>) {
  const hosts = new Set([...sites.values()].map(({ route }) => route.host));
  return ({ host, path }: Address): Site<Owner> | undefined =>
    enclosingNames({ host: hosts.has(host) ? host : wildcardOf(host), path })
      .flatMap((name) => sites.get(name) ?? [])
      .at(-1);
}

export type Address = Pick<Route, "host" | "path">;

export function wildcardOf(host: string): string {
  return host.replace(/^[^.]+/, "*");
}

/** Shortest first: "a.test", "a.test/x", "a.test/x/y". */
export function enclosingNames({ host, path }: Address): string[] {
  const segments = path.split("/");
  return segments.map((_, index) => host + segments.slice(0, index + 1).join("/"));
}

/** The options that the site has from another route, each with that route. */
export function inheritedOptions({ route, sources, written }: Site): [AccessOption, Source][] {
  return accessOptions.flatMap((name): [AccessOption, Source][] => {
    const source = sources[name];
    const isInherited = source && (source.route !== written || source.isRemoved);
    return isInherited && hasProtection(route, name) ? [[name, source]] : [];
  });
}

export function sourceText({ route, isRemoved }: Source): string {
  return `${isRemoved ? "the removed route " : ""}${routeName(route)}`;
}

function winningRoutes<Owner extends RouteOwner>(services: readonly Owner[]) {
  const stacks = new Map<string, string>();
  const winners = new Map<string, { written: Route; service: Owner; isRemoved: boolean }>();
  const add = (written: Route, service: Owner, isRemoved: boolean) => {
    if (!stacks.has(written.host)) stacks.set(written.host, service.stack);
    if (stacks.get(written.host) === service.stack && !winners.has(routeName(written)))
      winners.set(routeName(written), { written, service, isRemoved });
  };
  for (const service of services) for (const route of service.routes) add(route, service, false);
  for (const service of services)
    for (const { route, state } of service.removed)
      if (state === "REMOVED_SERVED") add(route, service, true);
  return winners;
}

/** `chain` begins with the shortest path. A login or allow list replaces an earlier one, and deny lists add up. */
function inherit(written: Route, chain: readonly Source[]): Pick<Site, "route" | "sources"> {
  const sources: Site["sources"] = {};
  for (const source of chain)
    for (const name of accessOptions)
      if (hasProtection(source.route, name) || turnsOff(source.route, name)) sources[name] = source;
  if (chain.length === 1) return { route: written, sources };
  const start = chain.findLastIndex(({ route }) => turnsOff(route, "deny"));
  const denied = chain
    .slice(Math.max(start, 0))
    .flatMap(({ route }) => route.denied?.subnets ?? []);
  const login = sources.login?.route.login;
  const route = {
    ...written,
    allowed: sources.allow?.route.allowed ?? [],
    ...(login && { login }),
    ...(denied.length > 0 && { denied: { subnets: [...new Set(denied)] } }),
  };
  return { route, sources };
}
