import { answersIn } from "../../../api/syntax/findings.ts";
import type { DryRunRequest } from "../../../gen/skep/DryRunRequest.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Secret } from "../../../gen/skep/Secret.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { User } from "../../../gen/skep/User.ts";
import { policyTextOf } from "../../../model/autoscale.ts";
import { unboundPortsOf } from "../../../model/networks/database-ports.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isCertificateSecret } from "../../sites/manager/certificates/user-certificates.ts";
import { planOwners, writeKindIn } from "../../sites/manager/routes/protections/plan-owners.ts";
import {
  type RouteOwner,
  routeOwners,
} from "../../sites/manager/routes/protections/route-owners.ts";
import { type PreviewUse, previewUsesOf } from "./share-findings.ts";

/** A snapshot of the state that the change guard compares before and after a write, to detect harmful changes. */
export interface GuardedState {
  /** Oldest first, because the oldest service wins a route conflict. */
  readonly services: readonly RoutedService[];
  readonly certificates: readonly Pick<Secret, "spec">[];
  readonly users: readonly User[];
  /** The specs that publish a port without an address. */
  readonly publishing: readonly ServiceSpec[];
  readonly previewUses: readonly PreviewUse[];
  readonly answers: readonly LabelledService[];
}

/** A service with answers in its label. */
export interface LabelledService {
  readonly name: string;
  readonly stack: string;
  readonly answers: readonly string[];
}

export interface RoutedService extends RouteOwner {
  /** False if it is stopped or scaled to 0. */
  readonly wantsTasks: boolean;
}

/** The next specs of services, by their names; null for a removal. A new spec also starts a stopped service. */
export type PlannedSpecs = ReadonlyMap<string, ServiceSpec | null>;

/** Takes the snapshot, with the `planned` changes applied. Scans all secrets. */
export function guardedState(view: StoreView, planned: PlannedSpecs = new Map()): GuardedState {
  return {
    services: routedServices(view, planned),
    certificates: [...view.all("secret")].filter(
      ({ spec, superseded }) => !superseded && isCertificateSecret(spec),
    ),
    users: view.cluster()?.users?.users ?? [],
    publishing: publishingSpecs(view, planned),
    previewUses: previewUsesOf(view, planned),
    answers: labelledServices(view, planned),
  };
}

export function plannedByRelease(steps: readonly ReleaseStep[]): PlannedSpecs {
  return new Map(
    steps.filter(({ action }) => action !== "STEP_KEEP").map(({ name, spec }) => [name, spec]),
  );
}

/** The snapshot as it would be after all writes of a dry run. */
export function stateAfterDryRun(
  view: StoreView,
  { services, removedServiceIds, stoppedServices, secrets }: DryRunRequest,
): GuardedState {
  const state = guardedState(
    view,
    new Map([
      ...removedServiceIds.map((id) => [specName(view.get("service", id)?.spec), null] as const),
      ...services.map((spec) => [specName(spec), spec] as const),
    ]),
  );
  const replaced = new Set(secrets.map(specName));
  return {
    ...state,
    services: state.services.map((service) =>
      stoppedServices.includes(service.name) ? { ...service, wantsTasks: false } : service,
    ),
    certificates: [
      ...state.certificates.filter(({ spec }) => !replaced.has(specName(spec))),
      ...secrets.filter(isCertificateSecret).map((spec) => ({ spec })),
    ],
  };
}

function publishingSpecs(view: StoreView, planned: PlannedSpecs): ServiceSpec[] {
  const unchanged = view
    .servicesWith("ports")
    .flatMap(({ spec, pendingDelete }) =>
      pendingDelete || planned.has(specName(spec)) ? [] : [spec],
    );
  return [...unchanged, ...planned.values()].filter(
    (spec): spec is ServiceSpec => unboundPortsOf(spec).length > 0,
  );
}

function labelledServices(view: StoreView, planned: PlannedSpecs): LabelledService[] {
  const hasAnswers = (spec: ServiceSpec | null) => answersIn(spec?.annotations?.labels).length > 0;
  const unchanged = view
    .servicesWith("answers")
    .flatMap(({ spec, pendingDelete }) =>
      !pendingDelete && !planned.has(specName(spec)) ? [spec] : [],
    );
  const labelled = (spec: ServiceSpec | null, prefix = "") => ({
    name: specName(spec),
    stack: stackOfSpec(spec),
    answers: answersIn(spec?.annotations?.labels).filter((answer) => answer.startsWith(prefix)),
  });
  // A removed service's data stays, and so the answers about it stay spent.
  const removed = (view.cluster()?.removedServices?.services ?? []).filter(
    ({ spec }) =>
      hasAnswers(spec) && !planned.has(specName(spec)) && !view.byName("service", specName(spec)),
  );
  return [
    ...removed.map(({ spec }) => labelled(spec, "data:")),
    ...[...unchanged, ...[...planned.values()].filter(hasAnswers)].map((spec) => labelled(spec)),
  ];
}

function routedServices(view: StoreView, planned: PlannedSpecs): RoutedService[] {
  const current = routeOwners(view, planned);
  const owners = planned.size === 0 ? current : planOwners(current, planned, writeKindIn(view));
  return owners
    .filter(({ routes }) => routes.length > 0)
    .map((owner) => {
      const spec = planned.get(owner.name);
      const service = spec ? { spec } : view.byName("service", owner.name);
      return { ...owner, wantsTasks: service !== undefined && wantsTasks(service) };
    });
}

function wantsTasks({ spec, stopped }: Pick<Service, "spec" | "stopped">): boolean {
  const isAutoscaled = Boolean(policyTextOf(spec)); // The autoscaler overrides the number in the spec.
  return !stopped && (spec?.replicated?.replicas !== 0 || isAutoscaled);
}
