import { routeNameIn } from "./route-text.ts";

/**
 * Finds all routes of "HOST", or the longest-prefix route of "HOST/PATH". A host without routes falls back to a
 * wildcard.
 */
export function routesAt<T extends { readonly route: { host: string; path: string } | null }>(
  routes: readonly T[],
  address: string,
): T[] {
  // Strip the scheme, port, query and fragment.
  const text = address.replace(/^https?:\/\/|:\d+|[?#].*/g, "");
  const [host = "", ...segments] = routeNameIn(text).split("/");
  const routesOfHost = (name: string) => routes.filter(({ route }) => route?.host === name);
  const exactRoutes = routesOfHost(host);
  const wildcardHost = host.replace(/^[^.]+/, "*");
  const hostRoutes = exactRoutes.length > 0 ? exactRoutes : routesOfHost(wildcardHost);
  if (!text.includes("/")) return hostRoutes;
  // Builds "/a/b/". The trailing slash makes a prefix match only whole segments.
  const path = ["", ...segments, ""].join("/");
  const matching = hostRoutes.filter(({ route }) => path.startsWith(`${route?.path}/`));
  const longest = Math.max(...matching.map(({ route }) => route?.path.length ?? 0));
  return matching.filter(({ route }) => route?.path.length === longest);
}
