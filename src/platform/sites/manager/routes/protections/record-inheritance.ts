import { isDeepStrictEqual } from "node:util";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { RouteInheritance } from "../../../../../gen/skep/RouteInheritance.ts";
import type { Service } from "../../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../../gen/skep/ServiceSpec.ts";
import type { AdmissionRecord } from "../../../../../manager/control/admission.ts";
import {
  canUseFeature,
  checkFeature,
  useFeature,
} from "../../../../../manager/features/use-feature.ts";
import { routeInheritance } from "../../../../../model/features/features.ts";
import { nameOf, specName } from "../../../../../model/object-name.ts";
import { releasesOf, stackOfSpec } from "../../../../../model/releases.ts";
import { isRouted, routesOf } from "../../../../../model/routes/service-routes.ts";
import { currentRevisionOf } from "../../../../../model/specs/revisions.ts";
import type { StoreView, Transaction } from "../../../../../store/store-view.ts";
import { inheritanceWarnings } from "./inheritance-warnings.ts";
import { planOwners, type WriteKind } from "./plan-owners.ts";
import { inherits, type RouteOwner, routedServices, routeOwner } from "./route-owners.ts";
import { inheritedOptions, sitesInEffect } from "./sites-in-effect.ts";

/** Throws FAILED_PRECONDITION if a route turns an option off, and a manager could not read that. */
export function checkTurnedOff(view: StoreView, spec: ServiceSpec): void {
  if (turnsAnyOff(spec)) checkFeature(view, routeInheritance, `service ${specName(spec)}`);
}

/**
 * Records what the write of `spec` means for the protections of routes; null stands for the removal of `stored`. Writes
 * the other services, and returns the field of this one.
 */
export function recordInheritance(
  tx: Transaction,
  spec: ServiceSpec | null,
  stored: Service | undefined,
  { stateOf, announced }: Pick<WriteKind, "stateOf" | "announced"> = {},
): AdmissionRecord {
  if (!isRouted(spec) && !isRouted(stored?.spec)) return {};
  const [name, stack] = [specName(spec ?? stored?.spec), stackOfSpec(spec ?? stored?.spec)];
  const sharesHost = sharingHostWith(spec, stored?.spec);
  const services = routedServices(tx, new Set([name])).filter(
    (service) =>
      nameOf(service) === name || (stackOfSpec(service.spec) === stack && sharesHost(service.spec)),
  );
  const before = services.map(routeOwner);
  const undone = routesBeforeUndoneRelease(tx, stack);
  const canInherit = canUseFeature(tx, routeInheritance);
  const after = planOwners(before, new Map([[name, spec]]), {
    startsInheritance: canInherit && !(undone && stored),
    announced,
    // An undo leaves nothing of the routes that the release has added.
    stateOf: (site) =>
      undone?.has(routeName(site.route)) === false
        ? undefined
        : (stateOf?.(site) ?? "REMOVED_INHERITED"),
  });
  if (canInherit && (turnsAnyOff(spec) || reliesOnInheritance(after)))
    useFeature(tx, routeInheritance, `service ${name}`);
  const removedOf = (wanted: string) =>
    after
      .find((owner) => owner.name === wanted)
      ?.removed.map(({ text, state }) => ({ text, state }));
  for (const other of services) {
    const removed = removedOf(nameOf(other));
    if (nameOf(other) === name || !other.inheritance || !removed) continue;
    if (!isDeepStrictEqual(removed, other.inheritance.removed))
      tx.update("service", { ...other, inheritance: { ...other.inheritance, removed } });
  }
  const warnings = inheritanceWarnings(before, after, name, announced);
  if (!after.find((owner) => owner.name === name)?.inherits) return { warnings };
  const inheritance: RouteInheritance = {
    lastFormerRevision: lastFormerRevisionOf(stored, undone !== undefined),
    removed: removedOf(name) ?? [],
  };
  return { inheritance, warnings };
}

/** Nothing is inherited between hosts, so the write of a service concerns only the specs that pass this test. */
export function sharingHostWith(...specs: (ServiceSpec | null | undefined)[]) {
  const hostsOf = (spec: ServiceSpec | null | undefined) =>
    routesOf(spec?.annotations?.labels).map(({ host }) => host);
  const hosts = new Set(specs.flatMap(hostsOf));
  return (spec: ServiceSpec | null) => hostsOf(spec).some((host) => hosts.has(host));
}

function lastFormerRevisionOf(stored: Service | undefined, isUndo: boolean): number {
  if (isUndo) return stored?.inheritance?.lastFormerRevision ?? 0;
  return stored && isRouted(stored.spec) && !inherits(stored)
    ? currentRevisionOf(stored).number
    : 0;
}

/** Undefined unless a release of the stack is being undone. */
function routesBeforeUndoneRelease(view: StoreView, stack: string): Set<string> | undefined {
  const [release] = releasesOf(view, stack);
  if (release?.state !== "RELEASE_UNDOING") return undefined;
  const routes = release.steps.flatMap(({ before }) => routesOf(before?.annotations?.labels));
  return new Set(routes.map(routeName));
}

function turnsAnyOff(spec: ServiceSpec | null): boolean {
  return routesOf(spec?.annotations?.labels).some(({ turnedOff }) => turnedOff);
}

function reliesOnInheritance(owners: readonly RouteOwner[]): boolean {
  return [...sitesInEffect(owners).values()].some((site) => inheritedOptions(site).length > 0);
}
