import { isDeepStrictEqual } from "node:util";
import { protectionOptions, withOptions } from "../../../../../api/syntax/routes/protections.ts";
import {
  routeName,
  routeNameIn,
  routeText,
  routeTexts,
} from "../../../../../api/syntax/routes/route-text.ts";
import { routesIn, routesLabel } from "../../../../../api/syntax/service-labels.ts";
import type { ServiceSpec } from "../../../../../gen/skep/ServiceSpec.ts";
import { routesOf } from "../../../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../../../store/store-view.ts";
import { type AccessLoss, accessLosses } from "./access-losses.ts";
import { optionsText } from "./inheritance-warnings.ts";
import { type PlannedSpecs, planOwners, writeKindIn } from "./plan-owners.ts";
import { routeOwners } from "./route-owners.ts";
import { sitesInEffect } from "./sites-in-effect.ts";

export interface KeptProtections {
  readonly specs: PlannedSpecs;
  readonly warnings: string[];
}

/** Adds to the specs that a rollback restores the protections that sites have now, except the `accepted` losses. */
export function keepProtections(
  view: StoreView,
  restored: PlannedSpecs,
  isAccepted: (name: string) => boolean,
): KeptProtections {
  const [owners, kind] = [routeOwners(view, restored), writeKindIn(view)];
  const current = sitesInEffect(owners);
  const specs = new Map(restored);
  const kept = new Map<string, AccessLoss>();
  for (;;) {
    const losses = accessLosses(current, sitesInEffect(planOwners(owners, specs, kind))).filter(
      ({ name, after }) => !kept.has(name) && !isAccepted(name) && specs.get(after.service.name),
    );
    if (losses.length === 0) return { specs, warnings: [...kept.values()].map(keptWarning) };
    // Shorter paths come first, because longer ones may then inherit what they need.
    const shortest = Math.min(...losses.map(({ address }) => address.path.length));
    for (const loss of losses.filter(({ address }) => address.path.length === shortest)) {
      const { name } = loss.after.service;
      const [spec, stored] = [specs.get(name), view.byName("service", name)?.spec];
      if (spec) specs.set(name, withProtection(spec, loss, routesIn(stored?.annotations?.labels)));
      kept.set(loss.name, loss);
    }
  }
}

function withProtection(spec: ServiceSpec, loss: AccessLoss, currentLabel = ""): ServiceSpec {
  const { address, option, before, after } = loss;
  if (spec.annotations === null) return spec;
  const { labels } = spec.annotations;
  const isAtAddress = (text: string) => routeNameIn(text) === routeName(address);
  const texts = routeTexts(routesIn(labels));
  const { host, path } = address;
  if (!texts.some(isAtAddress))
    texts.push(routeText({ ...before.written, host, path, port: after.route.port }));
  const options = protectionOptions(before.sources[option]?.route ?? before.route, option);
  const amended = texts
    .map((text) => (isAtAddress(text) ? withOptions(text, option, options) : text))
    .join(";");
  // Another spelling of the same routes would count as a change.
  const label = sameRoutes(amended, currentLabel) ? currentLabel : amended;
  return {
    ...spec,
    annotations: { ...spec.annotations, labels: { ...labels, [routesLabel]: label } },
  };
}

function sameRoutes(a: string, b: string): boolean {
  const canonical = (label: string) => new Set(routesOf({ [routesLabel]: label }).map(routeText));
  return isDeepStrictEqual(canonical(a), canonical(b));
}

// The advice names no answer, because Docker's rollback cannot give one.
function keptWarning({ address, option }: AccessLoss): string {
  return `site ${routeName(address)} keeps its ${optionsText([option])}, which the earlier version lacks; to remove it, give the route the option ${option}=off`;
}
