import type { Route } from "../../../gen/skep/Route.ts";

/**
 * Returns the route with its real allowlist. A leader of the previous release sends some routes with an `allowed` that
 * matches no client, and the real list in `mask`.
 */
export function unmaskRoute(route: Route): Route {
  return route.mask
    ? { ...route, allowed: route.mask.inner?.subnets ?? route.mask.allowed }
    : route;
}
