import { routeName } from "../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../gen/skep/Route.ts";
import type { RouteAssignment } from "../../../gen/skep/RouteAssignment.ts";

export interface OwnedRoute {
  readonly route: Route;
  readonly service: RouteAssignment;
  /**
   * The older service that takes precedence, because it has the same route, or owns the host for another stack.
   * Undefined if this route is active.
   */
  readonly shadowedBy: RouteAssignment | undefined;
}

/**
 * Resolves conflicts between routes; the oldest service comes first and wins. Two services of a stack can have the same
 * route while a deploy moves it from one to the other.
 */
export function rankRoutes(services: Iterable<RouteAssignment>): OwnedRoute[] {
  const byHost = new Map<string, RouteAssignment>();
  const byName = new Map<string, RouteAssignment>();
  return [...services]
    .sort((a, b) => a.createdMs - b.createdMs || (a.id < b.id ? -1 : 1))
    .flatMap((service) =>
      service.routes.map((route) => {
        const owner = byHost.get(route.host) ?? service;
        const shadowedBy = owner.stack === service.stack ? byName.get(routeName(route)) : owner;
        byHost.set(route.host, owner);
        if (shadowedBy === undefined) byName.set(routeName(route), service);
        return { route, service, shadowedBy };
      }),
    );
}
