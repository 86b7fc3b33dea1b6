import { routeName } from "../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../gen/skep/Route.ts";

/** Browsers give up after about this many redirects, so a longer chain counts as a loop. */
const hopsMax = 20;

/** Maps each route that redirects endlessly to its redirect chain. If two routes have the same name, the first wins. */
export function redirectLoops(routes: readonly Route[]): Map<Route, Route[]> {
  const loops = new Map<Route, Route[]>();
  const redirects = routes.filter(({ redirectTo }) => redirectTo);
  if (redirects.length === 0) return loops;
  const hosts = new Set(routes.map(({ host }) => host));
  const byName = new Map(routes.toReversed().map((route) => [routeName(route), route]));
  // Longest-prefix match on the path, using the wildcard host if the exact host has no routes.
  const match = (host: string, path: string): Route | undefined => {
    const routedHost = hosts.has(host) ? host : host.replace(/^[^.]+/, "*");
    const exact = byName.get(routedHost + path);
    if (exact !== undefined || path === "") return exact;
    const parentPath = path.slice(0, path.lastIndexOf("/"));
    return match(host, parentPath);
  };
  for (const first of redirects) {
    const chain: Route[] = [];
    let { path } = first;
    let route: Route | undefined = first;
    while (route?.redirectTo) {
      chain.push(route);
      if (chain.length === hopsMax) break;
      if (route.stripsPrefix) path = path.slice(route.path.length);
      route = match(route.redirectTo, path);
    }
    if (chain.length === hopsMax) loops.set(first, [...new Set(chain)]);
  }
  return loops;
}

export function describeLoop(chain: readonly Route[]): string {
  const steps = chain.map((route) => `${routeName(route)} to ${route.redirectTo}`);
  return `redirects run in a circle (${steps.join(", ")}): give one target a route that does not redirect`;
}
