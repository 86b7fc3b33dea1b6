import { failedPrecondition } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { HandEdit } from "../../gen/skep/HandEdit.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequest } from "../../gen/skep/UpdateServiceRequest.ts";
import { isAccepted } from "../../model/guard-answers.ts";
import { classifiedInCluster } from "../../model/managed/accepted-spec.ts";
import { isReplicated } from "../../model/service-mode.ts";
import {
  revisionHistoryOf,
  revisionsWithSpecs,
  withoutRevisionSpecs,
} from "../../model/specs/revisions.ts";
import { writtenVersionOf } from "../../model/specs/spec-history.ts";
import { withStopped } from "../../model/stopped-service.ts";
import { validateServiceSpec } from "../../model/validate/service.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { checkVersion, isPendingDelete, required, resolve } from "../common/resolve.ts";
import { withHeldImage } from "../orchestrator/served-images/kept-image.ts";
import type { AdjustedSpec, Admission, WriteContext, WriteSeries } from "./admission.ts";
import { matchesService } from "./filters.ts";
import { type GuardedRequest, guardedUpdate } from "./guarded-update.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { rollbackSpecOf } from "./rollback-spec.ts";
import { countTasks } from "./service-counts.ts";
import { earlierVersionWarnings } from "./service-references.ts";
import { writeNewService, writeRemoval, writeRollback, writeUpdate } from "./write-service.ts";

/** Control methods for services. */
export function serviceMethods(deps: ControlDeps) {
  const { store, readBarrier, clock, random, admissions = [] } = deps;
  const context = (author = "") => ({ admissions, nowMs: clock.now(), author });
  const writeResponse = (id: string, warnings: string[]) => {
    const service = store.view().get("service", id);
    return { service: service ? withoutRevisionSpecs(service) : null, warnings };
  };
  return {
    async getService({ ref, withRevisions }) {
      await readBarrier();
      const service = resolve(store.view(), "service", ref);
      if (!withRevisions) return { service: withoutRevisionSpecs(service) };
      const revisions = revisionsWithSpecs(service);
      return {
        service: { ...service, revisionHistory: { ...revisionHistoryOf(service), revisions } },
      };
    },
    async listServices({ filters }) {
      await readBarrier();
      const services = [...store.view().all("service")].filter(
        (service) => !isPendingDelete(service) && matchesService(filters, service),
      );
      return { services: services.map(withoutRevisionSpecs) };
    },
    async createService(request) {
      const unclassified = required(request.spec, "the service's spec");
      validateServiceSpec(unclassified);
      const id = newId(random);
      const { warnings, ...guardFindings } = await guardedUpdate(deps, request, (tx) => {
        const { spec, warnings: imageWarnings } = withHeldImage(
          tx,
          undefined,
          classifiedInCluster(tx, unclassified),
          clock.now(),
        );
        const requestWarnings = admissions.flatMap(
          (admission) => admission.beforeRequest?.(tx, spec, {}) ?? [],
        );
        const specWarnings = writeNewService(tx, id, spec, context(request.author));
        for (const admission of admissions) admission.afterCreate?.(tx, id, request);
        return { warnings: [...imageWarnings, ...requestWarnings, ...specWarnings] };
      });
      return { ...writeResponse(id, warnings), ...guardFindings };
    },
    async updateService(request) {
      const requested = request.rollback ? null : required(request.spec, "the service's spec");
      if (requested !== null) validateServiceSpec(requested);
      const { id, warnings, ...guardFindings } = await guardedUpdate(deps, request, (tx) => {
        const service = resolve(tx, "service", request.serviceId);
        // Compare with the last write by a user, because scaling can change the spec without a new `specVersion`.
        checkVersion(
          { ...service, specVersion: { index: writtenVersionOf(service) } },
          request.version,
        );
        const classified = requested && classifiedInCluster(tx, requested);
        const {
          spec,
          warnings: choiceWarnings,
          restores,
        } = classified
          ? { ...specToUpdateTo(tx, service, classified, request, clock.now()), restores: 0 }
          : rollbackSpecOf(tx, service, request, (restored) =>
              adjustRollback(tx, classifiedInCluster(tx, restored, restored), request, admissions),
            );
        const before = { stored: service, isRollback: request.rollback };
        const requestWarnings = admissions.flatMap(
          (admission) => admission.beforeRequest?.(tx, spec, before) ?? [],
        );
        const write = context(request.byHand?.user);
        // An update restarts a stopped service, because clients wait for the updated tasks to run.
        const started = withStopped(service, false, clock.now());
        const specWarnings = request.rollback
          ? writeRollback(tx, started, spec, { ...write, restores })
          : writeUpdate(
              tx,
              started,
              {
                spec,
                registryAuthFrom: request.registryAuthFrom,
                series: seriesOf(request),
              },
              write,
            );
        for (const admission of admissions)
          admission.afterUpdate?.(tx, service, request, clock.now());
        if (service.stopped)
          specWarnings.push(
            `service ${service.spec?.annotations?.name} was stopped, and starts again`,
          );
        const fileWarnings = request.rollback ? earlierVersionWarnings(tx, spec) : [];
        return {
          id: service.id,
          warnings: [...choiceWarnings, ...requestWarnings, ...specWarnings, ...fileWarnings],
        };
      });
      return { ...writeResponse(id, warnings), ...guardFindings };
    },
    removeService: (request) =>
      guardedUpdate(deps, request, (tx) => {
        removeService(tx, request.ref, context(), request.byHand);
        return {};
      }),
    async rebalanceService({ ref }) {
      await store.update((tx) => {
        const service = resolve(tx, "service", ref);
        checkReplicated(service);
        if (!service.rebalancing && !service.stopped)
          tx.update("service", { ...service, rebalancing: true });
      });
      return {};
    },
    async listServiceCounts({ serviceIds }) {
      await readBarrier();
      const view = store.view();
      const services = serviceIds.flatMap((id) => view.get("service", id) ?? []);
      return { counts: services.map((service) => countTasks(view, service)) };
    },
  } satisfies Partial<ControlMethods>;
}

export function removeService(
  tx: Transaction,
  ref: string,
  { admissions, nowMs }: WriteContext,
  byHand: HandEdit | null = null,
): void {
  const service = resolve(tx, "service", ref);
  for (const admission of admissions) admission.beforeRemove?.(tx, service, byHand, nowMs);
  writeRemoval(tx, service, { admissions, nowMs });
  for (const admission of admissions) admission.afterRemove?.(tx, service);
}

// `docker stack deploy` resolves every tag anew, but names no service. `skep` keeps such images in its plan.
function specToUpdateTo(
  view: StoreView,
  service: Service,
  spec: ServiceSpec,
  { dockerDeploy }: UpdateServiceRequest,
  nowMs: number,
): AdjustedSpec {
  return dockerDeploy ? withHeldImage(view, service, spec, nowMs) : { spec, warnings: [] };
}

// The previous release's `stack deploy` has reviewed the outcome, and accepts any route that is missing in between.
function seriesOf(request: UpdateServiceRequest): WriteSeries | undefined {
  const isSeries = request.dockerDeploy || request.answers?.names.includes("route:*");
  return isSeries ? { isAccepted: (name) => isAccepted(request, name) } : undefined;
}

function adjustRollback(
  tx: Transaction,
  restored: ServiceSpec,
  request: GuardedRequest,
  admissions: readonly Admission[],
): AdjustedSpec {
  let result: AdjustedSpec = { spec: restored, warnings: [] };
  for (const admission of admissions) {
    const next = admission.adjustRollback?.(tx, result.spec, (name) => isAccepted(request, name));
    if (next) result = { spec: next.spec, warnings: [...result.warnings, ...next.warnings] };
  }
  return result;
}

// Other services cannot be moved: a global one has a task on each node, and tasks of a job end by themselves.
function checkReplicated(service: Service): void {
  if (isReplicated(service)) return;
  const name = service.spec?.annotations?.name ?? service.id;
  throw failedPrecondition(`service ${name} cannot be rebalanced: only replicated services can`);
}
