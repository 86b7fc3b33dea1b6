import { routeName, routeOptions } from "../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../gen/skep/Route.ts";

/** An update warns of so many routes, and names so many options of each. */
const namedMax = 5;

/**
 * Pure: warnings about the routes that gain an option and lose one that kept clients out. Somebody who adds `deny=` in a
 * hurry may not know that `--route-add` replaces the whole route. A removal alone is taken as intended.
 */
export function lostOptionWarnings(before: readonly Route[], after: readonly Route[]): string[] {
  const former = new Map(before.map((route) => [routeName(route), route]));
  const warnings = after.flatMap((route) => {
    const had = routeOptions(former.get(routeName(route)) ?? route);
    const has = routeOptions(route);
    if (has.every((option) => had.includes(option))) return [];
    const lost = had.filter((option) => isLostGuard(option, has));
    if (lost.length === 0) return [];
    const more = lost.length > namedMax ? ` and ${lost.length - namedMax} more` : "";
    return `the route ${routeName(route)} loses ${lost.slice(0, namedMax).join(",")}${more}: if you did not intend that, give the route again with all its options`;
  });
  return warnings.slice(0, namedMax);
}

/** Each `deny` stands for itself. The other options still guard the route if they get another value. */
function isLostGuard(option: string, remaining: readonly string[]): boolean {
  if (option.startsWith("deny=")) return !remaining.includes(option);
  const kind = ["allow=", "login=", "rate="].find((one) => option.startsWith(one));
  return kind !== undefined && !remaining.some((one) => one.startsWith(kind));
}
