import { must } from "../../base/assert.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequest } from "../../gen/skep/UpdateServiceRequest.ts";
import { canaryWarnings } from "../../model/canary.ts";
import { scheduleOf } from "../../model/job-schedule.ts";
import { specName } from "../../model/object-name.ts";
import { accessLogWarnings } from "../../model/routes/service-routes.ts";
import { ranToEnd } from "../../model/runs/last-run.ts";
import { serviceModeOf } from "../../model/service-mode.ts";
import { pauseAdvice } from "../../model/specs/pause-advice.ts";
import { currentRevisionOf } from "../../model/specs/revisions.ts";
import { differsOnlyInReplicas } from "../../model/specs/same-specs.ts";
import { checkMountCounts } from "../../model/validate/mount-counts.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { type FileReference, filesOf, fileTables } from "../common/file-references.ts";
import { firstHistory } from "../orchestrator/revisions/next-history.ts";
import {
  withRestoredSpec,
  withScaledSpec,
  withUpdatedSpec,
} from "../orchestrator/revisions/replace-spec.ts";
import { rolloutStateOf } from "../orchestrator/rollout-state.ts";
import type { RunEffect, WriteCause } from "../orchestrator/runs/plan-run.ts";
import { withFirstRunEffect, withRunEffect } from "../orchestrator/runs/run-effect.ts";
import { decideRun, type RunQuestion } from "../orchestrator/runs/run-facts.ts";
import { rollsBackAsServer } from "../orchestrator/runs/workers.ts";
import {
  inheritedImagesOf,
  withServedImages,
  withServedImagesFor,
} from "../orchestrator/served-images/served-record.ts";
import type {
  AdjustedSpec,
  AdmissionRecord,
  PriorServiceState,
  WriteContext,
  WriteSeries,
  WrittenService,
} from "./admission.ts";
import { limitWarnings } from "./limit-warnings.ts";
import { logWarnings } from "./log-warnings.ts";
import { checkPublishedPorts } from "./published-ports.ts";
import { withFreedName } from "./removed-name.ts";
import { checkFileNames, resolveReferences } from "./service-references.ts";

// The write path shared by single-service API requests and by releases (stack deploys). These functions expect
// validated and classified specs (`withDatabaseClassification`), throw before changing anything, and return warnings.

export function writeNewService(
  tx: Transaction,
  id: string,
  requested: ServiceSpec,
  context: WriteContext,
  origin: Pick<Service, "isReleased"> = {},
  question: RunQuestion = { cause: "start" },
): string[] {
  const { spec, warnings } = applyAdjustments(tx, resolveReferences(tx, requested), context);
  checkName(tx, spec);
  checkSpec(tx, id, spec, {}, context);
  const { warnings: admissionWarnings, ...records } = recordAdmissions(
    tx,
    { id, spec, ...origin },
    {},
    context,
  );
  // The store replaces a null `specVersion` with the version of this write.
  const fields = { id, spec, specVersion: null, revisionHistory: firstHistory(context) };
  const images = inheritedImagesOf(tx, spec, context.nowMs);
  const inherited = images.length > 0 && { servedImages: { images } };
  const effect = decideRun(tx, undefined, spec, question);
  const service = withFirstRunEffect(fields, effect, { ...context, cause: question.cause });
  tx.create("service", { ...service, ...origin, ...inherited, ...records });
  return [...warnings, ...admissionWarnings, ...specWarnings(tx, spec)];
}

export interface SpecChange extends Pick<UpdateServiceRequest, "registryAuthFrom"> {
  readonly spec: ServiceSpec;
  /** Whether a change of only the replica count also restarts an unfinished update. */
  readonly restartsUpdate?: boolean;
  readonly series?: WriteSeries | undefined;
  /** "update" by default. */
  readonly cause?: WriteCause;
}

export function writeUpdate(
  tx: Transaction,
  stored: Service,
  change: SpecChange,
  context: WriteContext,
): string[] {
  const service = withServedImagesFor(tx, stored, change.spec, context.nowMs);
  const { updated: written, warnings } = applyUpdate(tx, service, change, context);
  const { cause = "update" } = change;
  const effect = decideRun(tx, stored, must(written.spec, "the spec"), { cause });
  const updated = withRunEffect(stored, written, effect, { ...context, cause });
  const before = { stored, isRollback: false, series: change.series };
  return [...warnings, ...storeUpdatedService(tx, updated, before, context)];
}

/** Rolls the service back to an earlier spec, which is that of the revision `context.restores` if that is given. */
export function writeRollback(
  tx: Transaction,
  stored: Service,
  spec: ServiceSpec,
  context: WriteContext & { readonly restores?: number },
): string[] {
  const { nowMs } = context;
  const before = { stored, isRollback: true };
  checkReferences(tx, stored.spec?.annotations?.name ?? stored.id, spec);
  checkSpec(tx, stored.id, spec, before, context);
  const service = withServedImagesFor(tx, stored, spec, nowMs);
  const restored = withRestoredSpec(service, spec, rolloutStateOf(tx, stored, nowMs), context);
  const target = context.restores ?? currentRevisionOf(restored).restores;
  const isScript = ranToEnd(stored, target, spec) && !rollsBackAsServer(tx, stored, spec);
  const question = { cause: "rollback", endsByItself: isScript || undefined } as const;
  const effect = decideRun(tx, stored, spec, question);
  const updated = withRunEffect(stored, restored, effect, { ...context, ...question });
  const notes = effect === "update" || scheduleOf({ spec }) ? [] : [notRunWarning(spec, effect)];
  return [...notes, ...storeUpdatedService(tx, updated, before, context)];
}

function notRunWarning(spec: ServiceSpec, effect: RunEffect): string {
  const name = specName(spec);
  const stop = effect === "stop" ? ", and stops its last run if that has not ended" : "";
  return `a rollback does not run service ${name}${stop}; to run the restored version, use \`skep job run ${name}\``;
}

function storeUpdatedService(
  tx: Transaction,
  updated: Service,
  before: PriorServiceState,
  context: WriteContext,
): string[] {
  const { warnings, ...records } = recordAdmissions(tx, updated, before, context);
  tx.update("service", { ...updated, ...records });
  return [...warnings, ...specWarnings(tx, updated.spec)];
}

/** The orchestrator removes the tasks and then the service. The name can be used again immediately. */
export function writeRemoval(
  tx: Transaction,
  stored: Service,
  { admissions, nowMs }: WriteContext,
): void {
  const service = withServedImages(tx, stored, nowMs);
  for (const admission of admissions) admission.recordRemoval?.(tx, service);
  tx.update("service", { ...service, pendingDelete: true, spec: withFreedName(service) });
}

function applyAdjustments(
  view: StoreView,
  spec: ServiceSpec,
  { admissions }: WriteContext,
  stored?: Service,
): AdjustedSpec {
  let result: AdjustedSpec = { spec, warnings: [] };
  for (const admission of admissions) {
    const next = admission.adjust?.(view, result.spec, stored);
    if (next) result = { spec: next.spec, warnings: [...result.warnings, ...next.warnings] };
  }
  return result;
}

function checkSpec(
  view: StoreView,
  id: string,
  spec: ServiceSpec,
  before: PriorServiceState,
  { admissions }: WriteContext,
): void {
  if (!before.isRollback) checkMountCounts(spec, before.stored?.spec);
  if (!before.isRollback) checkFileNames(view, spec, before.stored?.spec);
  checkPublishedPorts(view, spec, id);
  for (const admission of admissions) admission.check?.(view, id, spec, before);
}

function recordAdmissions(
  tx: Transaction,
  service: WrittenService,
  before: PriorServiceState,
  { admissions, nowMs }: WriteContext,
): AdmissionRecord & { warnings: string[] } {
  const all = admissions.flatMap(
    (admission) => admission.record?.(tx, service, before, nowMs) ?? [],
  );
  return Object.assign({}, ...all, { warnings: all.flatMap(({ warnings = [] }) => warnings) });
}

function specWarnings(view: StoreView, spec: ServiceSpec | null): string[] {
  return [...limitWarnings(view, spec), ...logWarnings(spec), ...trafficWarnings(spec)];
}

function checkName(tx: Transaction, spec: ServiceSpec): void {
  const name = specName(spec);
  if (tx.byName("service", name) === undefined) return;
  throw new ClusterError(
    "ALREADY_EXISTS",
    `name conflicts with an existing object: service ${name} already exists`,
  );
}

function applyUpdate(
  tx: Transaction,
  service: Service,
  { spec: requested, registryAuthFrom, restartsUpdate }: SpecChange,
  context: WriteContext,
): { readonly updated: Service; readonly warnings: string[] } {
  if (requested.annotations?.name !== service.spec?.annotations?.name) {
    throw new ClusterError("UNIMPLEMENTED", "renaming services is not supported");
  }
  if (serviceModeOf(requested) !== serviceModeOf(service.spec)) {
    throw new ClusterError("UNIMPLEMENTED", "service mode change is not allowed");
  }
  const resolved = resolveReferences(tx, requested);
  checkSpec(tx, service.id, resolved, { stored: service }, context);
  const specWithAuth = withRegistryAuth(service, resolved, registryAuthFrom);
  const { spec, warnings } = applyAdjustments(tx, specWithAuth, context, service);
  const current = rolloutStateOf(tx, service, context.nowMs);
  // Scaling during a rollout does not start a new update.
  if (current.isRollingOut && !restartsUpdate && differsOnlyInReplicas(service.spec, spec))
    return {
      updated: withScaledSpec(service, spec, current, context),
      warnings: [...warnings, ...pauseWarnings(service)],
    };
  return { updated: withUpdatedSpec(service, spec, current, context), warnings };
}

function pauseWarnings(service: Service): string[] {
  if (service.updateStatus?.state !== "UPDATE_PAUSED") return [];
  return [`the update of service ${specName(service.spec)} stays paused; ${pauseAdvice(service)}`];
}

// Objects that only an earlier revision uses may have been removed, because only current specs protect them.
function checkReferences(tx: Transaction, name: string, previousSpec: ServiceSpec): void {
  for (const table of fileTables) {
    const isPruned = ([id, file]: FileReference) => !tx.get(table, id) && tx.byName(table, file);
    const [, file] = filesOf(previousSpec.task, table).find(isPruned) ?? [];
    if (file !== undefined)
      throw failedPrecondition(
        `service ${name} cannot be rolled back: its version of ${table} ${file} no longer exists; make the other changes with \`skep service update ${name}\``,
      );
  }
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

/** Warns about canary and access log settings that have no effect in this spec. */
export function trafficWarnings(spec: ServiceSpec | null): string[] {
  return [...canaryWarnings(spec), ...accessLogWarnings(spec)];
}
