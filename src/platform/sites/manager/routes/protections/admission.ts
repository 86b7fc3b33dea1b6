import { accepts, answersIn } from "../../../../../api/syntax/findings.ts";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { ServiceSpec } from "../../../../../gen/skep/ServiceSpec.ts";
import type {
  Admission,
  AdmissionRecord,
  PriorServiceState,
  WriteSeries,
} from "../../../../../manager/control/admission.ts";
import { checkUnused } from "../../../../../manager/control/secrets-and-configs.ts";
import { specName } from "../../../../../model/object-name.ts";
import { activeReleaseOf, stackOfSpec } from "../../../../../model/releases.ts";
import { isRouted } from "../../../../../model/routes/service-routes.ts";
import type { StoreView, Transaction } from "../../../../../store/store-view.ts";
import { accessLosses } from "./access-losses.ts";
import { keepProtections } from "./keep-protections.ts";
import { planOwners, writeKindIn } from "./plan-owners.ts";
import { recordInheritance, sharingHostWith } from "./record-inheritance.ts";
import { ownerOfSpec, type RouteOwner, routeOwners } from "./route-owners.ts";
import { sitesInEffect } from "./sites-in-effect.ts";

/** Keeps sites closed through the writes that nobody can or should be asked about. */
export const routeProtections: Admission = {
  adjustRollback(view, spec, isAccepted) {
    const name = specName(spec);
    const kept = keepProtections(view, new Map([[name, spec]]), isAccepted);
    return { spec: kept.specs.get(name) ?? spec, warnings: kept.warnings };
  },
  record: (tx, { spec }, before) => recordWrite(tx, spec, before),
  // Docker's tools cannot answer a finding about a removal, so a route that takes over stays closed.
  beforeRemove: (tx, stored) =>
    recordInheritance(tx, null, stored, { stateOf: () => "REMOVED_REPLACED" }),
  checkFileRemoval(view, kind, name) {
    const users = [...sitesInEffect(routeOwners(view)).values()].flatMap(({ route, service }) =>
      route.login?.toLowerCase() === name.toLowerCase() ? service.name : [],
    );
    const dependents = [...new Set(users)]
      .flatMap((user) => view.byName("service", user) ?? [])
      .map((service) => ({ service, note: " (in a route that inherits its login)" }));
    if (kind === "secret") checkUnused(kind, name, dependents);
  },
  recordRemoval: (tx, stored) => recordInheritance(tx, null, stored),
};

// A deploy writes one service at a time, so a route that moves is in no spec for a while.
function recordWrite(
  tx: Transaction,
  spec: ServiceSpec | null,
  { stored, series }: PriorServiceState,
): AdmissionRecord {
  if (spec === null || (!isRouted(spec) && !isRouted(stored?.spec))) return {};
  const announced = ownersAfterRelease(tx, spec, stored?.spec);
  const served = series ? routesThatWouldOpen(tx, spec, series) : sitesInEffect(announced);
  return recordInheritance(tx, spec, stored, {
    stateOf: ({ route }) => (served.has(routeName(route)) ? "REMOVED_SERVED" : "REMOVED_INHERITED"),
    announced,
  });
}

/** Whether another service gets them later in the same series is not known yet. */
function routesThatWouldOpen(view: StoreView, spec: ServiceSpec, series: WriteSeries): Set<string> {
  const owners = routeOwners(view);
  const after = planOwners(owners, new Map([[specName(spec), spec]]), writeKindIn(view));
  const deployed = answersIn(view.byName("service", specName(spec))?.spec?.annotations?.labels);
  const answers = answersIn(spec.annotations?.labels).filter(
    (answer) => !deployed.includes(answer),
  );
  const losses = accessLosses(sitesInEffect(owners), sitesInEffect(after)).filter(
    ({ name }) => !series.isAccepted(name) && !answers.some((answer) => accepts(answer, name)),
  );
  return new Set(losses.map(({ address }) => routeName(address)));
}

function ownersAfterRelease(
  view: StoreView,
  written: ServiceSpec,
  replaced: ServiceSpec | null | undefined,
): RouteOwner[] {
  const release = activeReleaseOf(view, stackOfSpec(written));
  const steps = release?.state === "RELEASE_DEPLOYING" ? release.steps : [];
  const specs = steps.map(({ spec }) => spec).filter(sharingHostWith(written, replaced));
  return specs.map((spec) => ({ ...ownerOfSpec(spec), inherits: true, removed: [] }));
}
