import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { JobStatus } from "../../gen/skep/JobStatus.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequest } from "../../gen/skep/UpdateServiceRequest.ts";
import { withAutoscaledReplicas } from "../../model/autoscale.ts";
import { canaryWarnings } from "../../model/canary.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { onRequest, updateState } from "../../model/reasons.ts";
import { accessLogWarnings } from "../../model/routes/service-routes.ts";
import { desiredReplicas, isJob, serviceModeOf } from "../../model/service-mode.ts";
import { toTimestamp } from "../../model/time.ts";
import { takeOverAlone } from "../../platform/manager/data/handover/take-over.ts";
import {
  inheritedState,
  rememberRemoval,
} from "../../platform/manager/data/kept/removed-services.ts";
import {
  appliedVolumesOf,
  checkChangedDrivers,
} from "../../platform/manager/data/volumes/changed-drivers.ts";
import { volumeWarnings } from "../../platform/manager/data/volumes/spec-warnings.ts";
import type { TagContext } from "../../platform/manager/images/tag-claims.ts";
import { tagWarnings } from "../../platform/manager/images/tag-warnings.ts";
import { unmountedVolumeWarnings } from "../../platform/manager/images/unmounted-volumes.ts";
import { admitSpec } from "../../platform/manager/monitoring/autoscaler/admit-spec.ts";
import { checkRouteClaims } from "../../platform/manager/routes/claims.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { admitService } from "../features/admit.ts";
import { limitWarnings } from "./limit-warnings.ts";
import { logWarnings } from "./log-warnings.ts";
import { boundPortWarnings, checkPublishedPorts, hostModeWarnings } from "./published-ports.ts";
import { withFreedName } from "./removed-name.ts";
import { checkFileNames, resolveReferences } from "./service-references.ts";

// Requests for one service and the steps of releases both write through these functions. They take valid specs, throw
// before they change anything, and return warnings.

export function writeNewService(
  tx: Transaction,
  id: string,
  wanted: ServiceSpec,
  nowMs: number,
  origin: Pick<Service, "isReleased"> = {},
): string[] {
  const { spec: resolved, warnings } = admitSpec(tx, resolveReferences(tx, wanted));
  checkName(tx, resolved);
  checkFileNames(tx, resolved);
  admitService(tx, resolved);
  checkPublishedPorts(tx, resolved, id);
  checkRouteClaims(tx, resolved, id);
  checkChangedDrivers(tx, { id, spec: resolved }, null);
  const jobStatus = jobStatusOf(resolved, undefined, nowMs);
  const taken = takeOverAlone(tx, { id, spec: resolved });
  const ofVolumes = volumeWarnings(tx, { id, spec: resolved, ...origin }, null);
  const applied = appliedVolumesOf(resolved, undefined);
  tx.create("service", {
    id,
    spec: resolved,
    specVersion: null,
    jobStatus,
    ...applied,
    ...taken,
    ...origin,
    ...inheritedState(tx, resolved.annotations?.name ?? ""),
  });
  return [
    ...warnings,
    ...ofVolumes,
    ...limitWarnings(tx, resolved),
    ...logWarnings(resolved),
    ...trafficWarnings(resolved),
  ];
}

/** Without a spec, the service is rolled back. */
export function writeUpdate(
  tx: Transaction,
  service: Service,
  { spec, registryAuthFrom }: Pick<UpdateServiceRequest, "spec" | "registryAuthFrom">,
  nowMs: number,
): string[] {
  const { updated, warnings } =
    spec === null
      ? { updated: rolledBack(tx, service, nowMs), warnings: [] }
      : changed(tx, service, spec, registryAuthFrom, nowMs);
  const taken = takeOverAlone(tx, updated, service, spec === null);
  const ofVolumes = volumeWarnings(tx, updated, service.spec);
  tx.update("service", { ...updated, ...taken, ...appliedVolumesOf(updated.spec, service) });
  const ofLimits = limitWarnings(tx, updated.spec);
  return [
    ...warnings,
    ...ofVolumes,
    ...ofLimits,
    ...logWarnings(updated.spec),
    ...trafficWarnings(updated.spec),
  ];
}

/** The orchestrator removes the tasks and then the service. The name can be used again immediately. */
export function writeRemoval(tx: Transaction, service: Service): void {
  rememberRemoval(tx, service);
  tx.update("service", { ...service, pendingDelete: true, spec: withFreedName(service) });
}

/** The warnings that depend on what the nodes have, for a service that has just been written. */
export function imageAndPortWarnings(
  context: TagContext & { readonly view: StoreView },
  service: Service | null,
): string[] {
  const image = service?.spec?.task?.container?.image ?? "";
  const isNew = image !== service?.previousSpec?.task?.container?.image;
  const imageWarnings = [
    ...(isNew ? tagWarnings(context, image) : []),
    ...(service === null ? [] : unmountedVolumeWarnings(context, service)),
  ];
  const spec = service?.spec ?? null;
  const portWarnings = [...boundPortWarnings(context.view, spec), ...hostModeWarnings(spec)];
  return [...imageWarnings, ...portWarnings];
}

function checkName(tx: Transaction, spec: ServiceSpec): void {
  const name = spec.annotations?.name ?? "";
  if (tx.byName("service", name) === undefined) return;
  throw new ClusterError(
    "ALREADY_EXISTS",
    `name conflicts with an existing object: service ${name} already exists`,
  );
}

function changed(
  tx: Transaction,
  service: Service,
  wanted: ServiceSpec,
  registryAuthFrom: string,
  nowMs: number,
): { readonly updated: Service; readonly warnings: string[] } {
  if (wanted.annotations?.name !== service.spec?.annotations?.name) {
    throw new ClusterError("UNIMPLEMENTED", "renaming services is not supported");
  }
  if (serviceModeOf(wanted) !== serviceModeOf(service.spec)) {
    throw new ClusterError("UNIMPLEMENTED", "service mode change is not allowed");
  }
  const resolved = resolveReferences(tx, wanted);
  checkFileNames(tx, resolved, service.spec);
  admitService(tx, resolved, service.spec);
  checkPublishedPorts(tx, resolved, service.id);
  checkRouteClaims(tx, resolved, service.id);
  checkChangedDrivers(tx, { id: service.id, spec: resolved }, service.spec);
  const complete = withRegistryAuth(service, resolved, registryAuthFrom);
  const { spec, warnings } = admitSpec(tx, complete, service);
  const updated = {
    ...service,
    spec,
    specVersion: null, // The store sets the version of this write.
    previousSpec: service.spec,
    previousSpecVersion: service.specVersion,
    updateStatus: null,
    jobStatus: jobStatusOf(resolved, service, nowMs),
  };
  return { updated, warnings };
}

/** Swaps the current and the previous spec, so that a second rollback undoes the first. */
function rolledBack(tx: Transaction, service: Service, nowMs: number): Service {
  const name = service.spec?.annotations?.name ?? service.id;
  if (service.previousSpec === null) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `service ${name} does not have a previous spec to roll back to`,
    );
  }
  checkReferences(tx, name, service.previousSpec);
  checkPublishedPorts(tx, service.previousSpec, service.id);
  checkRouteClaims(tx, service.previousSpec, service.id);
  return {
    ...service,
    spec: withAutoscaledReplicas(service.previousSpec, desiredReplicas(service)),
    specVersion: null,
    previousSpec: service.spec,
    previousSpecVersion: service.specVersion,
    updateStatus: {
      ...updateState("ROLLBACK_STARTED", onRequest),
      startedAt: toTimestamp(nowMs),
      completedAt: null,
    },
    jobStatus: jobStatusOf(service.previousSpec, service, nowMs),
  };
}

// Objects that only the previous spec uses may have been removed, because only current specs protect them.
function checkReferences(tx: Transaction, name: string, previousSpec: ServiceSpec): void {
  try {
    resolveReferences(tx, previousSpec);
  } catch (error) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `service ${name} cannot be rolled back: ${errorMessage(error)}; create what is missing and name it in an update of the service`,
      { cause: error },
    );
  }
}

/** Keeps the service's registry credentials if the client did not send them again. */
function withRegistryAuth(service: Service, spec: ServiceSpec, from: string): ServiceSpec {
  const container = spec.task?.container;
  if (container?.registryAuth !== "" || spec.task === null) return spec;
  const source = from === "previous-spec" ? service.previousSpec : service.spec;
  const registryAuth = source?.task?.container?.registryAuth ?? "";
  if (registryAuth === "") return spec;
  return { ...spec, task: { ...spec.task, container: { ...container, registryAuth } } };
}

/**
 * Every change of a job starts a new run. A scheduled job runs at its next time, or immediately with a forced update.
 */
function jobStatusOf(
  spec: ServiceSpec,
  service: Service | undefined,
  nowMs: number,
): JobStatus | null {
  if (!isJob({ spec })) return null;
  const before = service?.jobStatus;
  const now = toTimestamp(nowMs);
  const forced = (service?.spec?.task?.forceUpdate ?? 0) !== (spec.task?.forceUpdate ?? 0);
  const none = { maxConcurrent: 0, totalCompletions: 0 };
  const started = { lastExecution: now, lastScheduled: now, startedAs: null };
  if (scheduleOf({ spec }) !== undefined && !(service !== undefined && forced)) {
    if (!before) return { ...started, jobIteration: { index: 0 }, lastExecution: null };
    const startedAs = before.startedAs ?? service?.spec?.replicatedJob ?? none;
    return { ...before, lastScheduled: now, startedAs };
  }
  const index = before ? (before.jobIteration?.index ?? 0) + 1 : 0;
  return { ...started, jobIteration: { index } };
}

/** Names the settings for traffic that have no effect in this spec. */
export function trafficWarnings(spec: ServiceSpec | null): string[] {
  return [...canaryWarnings(spec), ...accessLogWarnings(spec)];
}
