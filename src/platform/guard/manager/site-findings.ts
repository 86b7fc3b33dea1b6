import { isDeepStrictEqual } from "node:util";
import { findingName } from "../../../api/syntax/findings.ts";
import { protectionOptions } from "../../../api/syntax/routes/protections.ts";
import { routeName } from "../../../api/syntax/routes/route-text.ts";
import { fewNames } from "../../../base/lists.ts";
import type { Maintenance } from "../../../gen/skep/Maintenance.ts";
import {
  type AccessLoss,
  accessLosses,
} from "../../sites/manager/routes/protections/access-losses.ts";
import {
  type Site,
  siteFinder,
  sitesInEffect,
} from "../../sites/manager/routes/protections/sites-in-effect.ts";
import type { Finding } from "./finding.ts";
import type { RoutedService } from "./guarded-state.ts";

export interface SiteFacts {
  readonly maintenance?: readonly Pick<Maintenance, "host" | "stack">[] | undefined;
  /** A rollback restores options, so an "off" in them is no answer. */
  readonly isRollback?: boolean | undefined;
}

/**
 * Finds sites that lose a protection, their route or their last task. Compares by site rather than by service, so that
 * moving a route between services is not reported.
 */
export function siteFindings(
  before: readonly RoutedService[],
  after: readonly RoutedService[],
  { maintenance = [], isRollback }: SiteFacts = {},
): Finding[] {
  if (isDeepStrictEqual(before, after)) return [];
  const [earlier, later] = [sitesInEffect(before), sitesInEffect(after)];
  const findLater = siteFinder(later);
  const notices = [...earlier].flatMap(([name, site]): Finding | [] => {
    const { route, service } = site;
    const wider = findLater(route);
    const isSameServer = wider?.service.name === service.name && wider.route.port === route.port;
    const next = later.get(name) ?? (isSameServer ? wider : undefined);
    if (next === undefined) return notice("route", site, `the route to service ${service.name}`);
    const isInMaintenance = maintenance.some(
      ({ host, stack }) => host === route.host && stack === service.stack,
    );
    // A redirect needs no task.
    if (!service.wantsTasks || next.service.wantsTasks || next.route.redirectTo || isInMaintenance)
      return [];
    const loss = `the last task of service ${next.service.name}, so visitors get 503`;
    return notice("last-task", site, loss);
  });
  const losses = accessLosses(earlier, later).filter(
    ({ isTurnedOff }) => isRollback || !isTurnedOff,
  );
  return [...losses.map((loss) => accessFinding(loss, isRollback)), ...notices];
}

function accessFinding({ name, address, option, before }: AccessLoss, isRollback = false): Finding {
  const options = fewNames(protectionOptions(before.route, option), 5);
  return {
    kind: "access",
    name,
    stack: before.service.stack,
    service: before.service.name,
    text: `site ${routeName(address)} loses the protection of ${options}`,
    advice: isRollback ? "" : `keep that option in its route, or write ${option}=off there`,
  };
}

function notice(kind: Finding["kind"], { route, service }: Site, loss: string): Finding {
  return {
    kind,
    name: findingName(kind, routeName(route)),
    stack: service.stack,
    service: service.name,
    text: `site ${routeName(route)} loses ${loss}`,
    advice: "",
  };
}
