import { findingName } from "../../../../../api/syntax/findings.ts";
import {
  type AccessOption,
  accessOptions,
  hasProtection,
  turnsOff,
} from "../../../../../api/syntax/routes/protections.ts";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import { lastOfEach } from "../../../../../base/lists.ts";
import { type Address, type Site, type Sites, siteFinder, wildcardOf } from "./sites-in-effect.ts";

/** An address that loses its login, its whole allow list or its whole deny list. */
export interface AccessLoss {
  /** Such as "login:shop.example.com/admin". It is that of the route it inherits from, if that loses the option too. */
  readonly name: string;
  readonly address: Address;
  readonly option: AccessOption;
  readonly before: Site;
  readonly after: Site;
  /** The write itself says "off". */
  readonly isTurnedOff: boolean;
}

/** Compares the protections that are in effect, by address, so it does not matter which route or service has them. */
export function accessLosses(earlier: Sites, later: Sites): AccessLoss[] {
  const [findBefore, findAfter] = [siteFinder(earlier), siteFinder(later)];
  const losses = addressesOf(earlier, later).flatMap((address) => {
    const [before, after] = [findBefore(address), findAfter(address)];
    // A redirect shows no content.
    if (!before || !after || after.route.redirectTo) return [];
    if (!showsSameContent(address, before, after, earlier)) return [];
    return accessOptions
      .filter(
        (option) => hasProtection(before.route, option) && !hasProtection(after.route, option),
      )
      .map((option) => ({
        name: findingName(option, routeName(address)),
        address,
        option,
        before,
        after,
        isTurnedOff: isNewlyOff(after, option, earlier),
      }));
  });
  const names = new Set(losses.map(({ name }) => name));
  return losses.map((loss) => {
    const origin = findingName(
      loss.option,
      routeName(loss.before.sources[loss.option]?.route ?? loss.address),
    );
    return names.has(origin) ? { ...loss, name: origin } : loss;
  });
}

/** Those of all routes. A host with a route of its own also leaves the paths of its wildcard. */
function addressesOf(earlier: Sites, later: Sites): Address[] {
  const routes = [...earlier.values(), ...later.values()].map(({ route }) => route);
  const byHost = Map.groupBy([...earlier.values()], ({ route }) => route.host);
  const newHosts = new Set(routes.flatMap(({ host }) => (byHost.has(host) ? [] : host)));
  const ofWildcards = [...newHosts].flatMap((host) =>
    (byHost.get(wildcardOf(host)) ?? []).map(({ route }) => ({ host, path: route.path })),
  );
  return lastOfEach([...routes, ...ofWildcards], routeName);
}

/** Whether the site that gets the address after the write may show what was protected. */
function showsSameContent(address: Address, before: Site, after: Site, earlier: Sites): boolean {
  if (before.service.stack !== after.service.stack) return false;
  const name = routeName(address);
  if (routeName(after.route) === name) return earlier.has(name) || !before.route.redirectTo;
  // The address falls to a wider route, which may have changed its service or port in the same write.
  return [after, earlier.get(routeName(after.route))].some(
    (wider) =>
      wider?.service.name === before.service.name && wider.route.port === before.route.port,
  );
}

// An "off" that was deployed earlier does not answer for another loss.
function isNewlyOff({ sources }: Site, option: AccessOption, earlier: Sites): boolean {
  const source = sources[option];
  if (source === undefined) return false;
  const written = earlier.get(routeName(source.route))?.written;
  if (written === undefined || !turnsOff(written, option)) return true;
  return option === "deny" && hasProtection(written, option);
}
