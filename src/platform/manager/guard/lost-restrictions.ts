import { routeOptions } from "../../../api/syntax/routes/route-text.ts";
import { parseCidr } from "../../../base/cidr.ts";
import type { Route } from "../../../gen/skep/Route.ts";

/**
 * Pure: the options that kept clients out, and that the next route lacks. Another value of an option is no loss.
 * Lifting a rate limit or one of several blocks is routine, so it counts only if the route gains an option too: then
 * the user may have expected `--route-add` to merge the options.
 */
export function lostRestrictions(before: Route, after: Route): string[] {
  if (before === after) return [];
  const [had, has] = [routeOptions(before), routeOptions(after)];
  const gainsOption = has.some((option) => !had.includes(option));
  const denied = after.denied?.subnets ?? [];
  return had.filter((option) => {
    const [name, value = ""] = option.split("=");
    switch (name) {
      case "login":
        return !after.login;
      case "allow":
        return after.allowed.length === 0;
      case "rate":
        return gainsOption && !after.rate;
      case "deny":
        return (
          denied.length === 0 || (gainsOption && !has.includes(option) && !isWithin(value, denied))
        );
      default:
        return false;
    }
  });
}

function isWithin(subnet: string, others: readonly string[]): boolean {
  const inner = parseCidr(subnet);
  return others
    .map(parseCidr)
    .some(
      ({ family, first, last }) =>
        family === inner.family && first <= inner.first && inner.last <= last,
    );
}
