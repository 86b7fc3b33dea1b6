import { must, unreachable } from "../../../../base/assert.ts";
import { isClusterError } from "../../../../base/errors.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import { keptRevision } from "../../../../manager/kept-values/kept-revision.ts";
import { withKeptMounts } from "../../../../manager/orchestrator/revisions/kept-mounts.ts";
import { withFailedRelease } from "../../../../manager/orchestrator/revisions/record-outcome.ts";
import { withRecordedSpec } from "../../../../manager/orchestrator/revisions/replace-spec.ts";
import { rolloutStateOf } from "../../../../manager/orchestrator/rollout-state.ts";
import {
  type RunWrite,
  stopReasonOf,
  withRunEffect,
} from "../../../../manager/orchestrator/runs/run-effect.ts";
import { decideRun } from "../../../../manager/orchestrator/runs/run-facts.ts";
import { cancelRun } from "../../../../manager/orchestrator/runs/run-requests.ts";
import { requestedPathsOf } from "../../../../model/handover/storages.ts";
import { withWrittenJoins } from "../../../../model/managed/joined-files.ts";
import { revisionHistoryOf, stableSpecOf } from "../../../../model/specs/revisions.ts";
import { sameRuntimeSpec, sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { withStopped } from "../../../../model/stopped-service.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { makeCurrent } from "../../../secrets/manager/versions.ts";
import { yieldPaths } from "../../../storage/manager/handover/take-over.ts";
import {
  deployTargetSpecs,
  undoTargetSpecs,
} from "../../../storage/manager/handover/target-specs.ts";
import { checkChangedDrivers } from "../../../storage/manager/volumes/changed-drivers.ts";
import { stackMasks } from "../../../variables/manager/hidden.ts";
import { storeChangedVariables } from "../../../variables/manager/release-inputs.ts";
import { releaseAuthorship } from "./authorship.ts";
import { withDamageLeft } from "./damage.ts";
import { type Failure, hasSpec, runsOnce, serviceOfStep } from "./evaluate-step.ts";
import { staysForSetup } from "./first-start.ts";
import { handOverTo } from "./handovers.ts";
import { assertProgress, assertRelease } from "./invariants.ts";
import { recordManualChange } from "./manual-changes.ts";
import type { Move } from "./next-move.ts";
import { hasBegunRun, replacedScript, unstoppedTasksOf } from "./step-runs.ts";
import { undoTargetOf } from "./undone-images.ts";
import type { Writes } from "./writes.ts";

export interface MoveContext {
  readonly writes: Writes;
  readonly nowMs: number;
  newId(): string;
}

/**
 * Applies one move (state transition) of a release, which is a deploy or rollback with one step per service. The move
 * is recorded in the same transaction, so it is never applied twice, even across leader changes.
 */
export function applyMove(
  tx: Transaction,
  release: Release,
  move: Exclude<Move, { kind: "wait" }>,
  context: MoveContext,
): void {
  const next = performMove(tx, release, move, context);
  assertRelease(tx, next);
  assertProgress(release, next);
  tx.update("release", next);
}

/** Records the failure and starts undoing the release. */
export function markReleaseFailed(
  release: Release,
  { message, taskId }: Failure,
  nowMs: number,
): Release {
  const failure = { message, taskId, at: toTimestamp(nowMs), log: "", isLogRead: false };
  return { ...release, state: "RELEASE_UNDOING", failure };
}

/** Applies a step to its service, and returns the service's id and any warnings. Throws if the write is rejected. */
export function writeStep(
  tx: Transaction,
  steps: readonly ReleaseStep[],
  step: ReleaseStep,
  isRollback: boolean,
  { writes, nowMs, newId }: MoveContext,
): { readonly serviceId: string; readonly warnings: string[] } {
  const { serviceId, spec } = step;
  // First take over the volumes and folders that other services of the release give up.
  const found = handOverTo(tx, step, spec, deployTargetSpecs(steps));
  // A deploy starts a stopped service.
  const service = found && !step.staysStopped ? withStopped(found, false, nowMs) : found;
  // A step without a spec removes its service.
  if (spec === null) {
    if (service !== undefined) writes.removeService(tx, service, nowMs);
    return { serviceId, warnings: [] };
  }
  if (service === undefined) {
    const id = newId();
    return { serviceId: id, warnings: writes.createService(tx, id, spec, nowMs) };
  }
  if (step.action === "STEP_RECORD") {
    recordSpec(tx, service, spec, { nowMs, cause: isRollback ? "rollback" : "deploy" });
    return { serviceId, warnings: [] };
  }
  // `updateService` checks for changed volume drivers, but `rollBackService` does not. So check here, because the
  // earlier release may have used a different driver.
  if (isRollback) checkChangedDrivers(tx, { id: serviceId, spec }, service.spec);
  const write = isRollback ? writes.rollBackService : writes.updateService;
  return { serviceId, warnings: write(tx, service, spec, nowMs) };
}

function performMove(
  tx: Transaction,
  release: Release,
  move: Exclude<Move, { kind: "wait" }>,
  context: MoveContext,
): Release {
  switch (move.kind) {
    case "begin":
      return beginSteps(tx, release, move.steps, context);
    case "fail":
      return markReleaseFailed(release, move, context.nowMs);
    case "undo":
      return undoAndRecordStep(tx, release, move.step, context);
    case "end":
      return endRelease(tx, release, context);
    default:
      return unreachable(move);
  }
}

function beginSteps(
  tx: Transaction,
  release: Release,
  steps: readonly ReleaseStep[],
  context: MoveContext,
): Release {
  let next = release;
  for (const step of steps) {
    next = beginStep(tx, next, step, context);
    if (next.failure !== null) break;
    // Validating the next step reads the other services' target specs from the stored release.
    tx.update("release", next);
  }
  return next;
}

function beginStep(
  tx: Transaction,
  release: Release,
  step: ReleaseStep,
  context: MoveContext,
): Release {
  const before = specToUndoTo(tx, step, context.nowMs);
  try {
    const { serviceId } = writeStep(tx, release.steps, step, release.rollbackTo > 0, context);
    recordManualChange(tx, "service", step.spec ?? step.before, step.edit, context.nowMs);
    // Read the spec back, because the write may have added to it, for example stored credentials.
    const spec = step.spec && must(tx.get("service", serviceId), "the service").spec;
    return withStep(release, step, {
      serviceId,
      spec,
      before,
      begunAt: toTimestamp(context.nowMs),
    });
  } catch (error) {
    if (!isClusterError(error)) throw error;
    const redact = stackMasks(tx, release.stack).message;
    const message = `service ${step.name} was refused: ${redact(error.message)}`;
    return markReleaseFailed(release, { message, taskId: "" }, context.nowMs);
  }
}

// The spec that an undo of this step restores, normally the service's current one. If an earlier update is still under
// way or paused, its spec may be bad, so the spec from before that update is preferred.
function specToUndoTo(view: StoreView, step: ReleaseStep, nowMs: number): ServiceSpec | null {
  const service = serviceOfStep(view, step);
  if (service === undefined) return null;
  const { outcome, isRollingOut } = rolloutStateOf(view, service, nowMs);
  // A retry reruns the current spec, and its undo leaves that spec in place.
  const prefersPreviousSpec =
    isRollingOut && outcome !== "REVISION_COMPLETED" && step.action !== "STEP_RETRY";
  const stable = prefersPreviousSpec ? stableSpecOf(service) : null;
  if (stable === null || stable === service.spec) return service.spec;
  return keptRevision(view, service, stable, revisionHistoryOf(service).target).spec;
}

function undoAndRecordStep(
  tx: Transaction,
  release: Release,
  step: ReleaseStep,
  context: MoveContext,
): Release {
  const undoneAt = toTimestamp(context.nowMs);
  try {
    const target = undoTargetOf(tx, release, step, context.nowMs);
    const keepsImage = target !== step.before;
    const current = serviceOfStep(tx, step);
    const before = target && current ? withWrittenJoins(target, current) : target;
    const stoppedRun = stopRunOf(tx, release, step);
    const serviceId = undoStep(tx, release, { ...step, before, keepsImage }, context);
    // Each write below changes the service, so it is read again every time.
    const undone = tx.get("service", serviceId);
    const marked = undone && withFailedRelease(undone, release.number);
    if (marked && marked !== undone) tx.update("service", marked);
    // If the service had handed its data over to another service before this release (`wasBarred`), give it up again.
    const serviceToYield = step.wasBarred ? tx.get("service", serviceId) : undefined;
    if (serviceToYield !== undefined)
      yieldPaths(tx, serviceToYield, requestedPathsOf(serviceToYield.spec));
    // If the service was stopped before this release, stop it again.
    const serviceToStop = step.wasStopped ? tx.get("service", serviceId) : undefined;
    if (serviceToStop !== undefined)
      tx.update("service", withStopped(serviceToStop, true, context.nowMs));
    const { spec } = tx.get("service", serviceId) ?? {};
    const hasOtherSpec = step.begunAt && before && spec && !sameRuntimeSpec(spec.task, before.task);
    return withStep(release, step, {
      undoneAt,
      serviceId,
      ...(stoppedRun && { stoppedRun }),
      // `isNotBack` records that the undo could not restore the service.
      ...(hasOtherSpec && { isNotBack: hasOtherSpec }),
      ...(keepsImage && { keepsImage }),
    });
  } catch (error) {
    if (!isClusterError(error)) throw error;
    const failure = must(release.failure, "the failure");
    const message = `${failure.message}; service ${step.name} could not go back: ${error.message}`;
    return {
      ...withStep(release, step, { undoneAt, isNotBack: true }),
      failure: { ...failure, message },
    };
  }
}

// Returns the id of the service.
function undoStep(
  tx: Transaction,
  release: Release,
  step: ReleaseStep,
  { writes, nowMs, newId }: MoveContext,
): string {
  const { steps } = release;
  const { action, before, serviceId, begunAt } = step;
  const reclaimData = (spec: ServiceSpec | null) =>
    handOverTo(tx, step, spec, undoTargetSpecs(steps));
  if (action === "STEP_REMOVE" && begunAt !== null && before !== null) {
    reclaimData(before);
    const id = newId();
    writes.createService(tx, id, before, nowMs, { cause: "undo", endsByItself: step.hadCompleted });
    return id;
  }
  const found = serviceOfStep(tx, step);
  // After a failed first deploy, a service that may still be initializing its data is left running.
  if (found === undefined || staysForSetup(tx, release, step)) return serviceId;
  // Leave the spec alone if the step never began, the service rolled itself back, or someone else changed it.
  const keepsSpec = begunAt === null ? !step.keepsImage : !hasSpec(found, step.spec);
  const service = must(reclaimData(keepsSpec ? found.spec : before), "the service");
  if (keepsSpec) return serviceId;
  if (before === null) {
    writes.removeService(tx, service, nowMs);
    return serviceId;
  }
  // A job, or a script that had already completed, gets its spec back without running again.
  if (runsOnce(steps, step) || replacedScript(tx, step, service)) {
    const undoesVariables = Boolean(release.origin?.inputs?.basedOn);
    recordSpec(tx, service, before, { nowMs, cause: "undo", undoesVariables });
  } else if (action !== "STEP_RETRY") {
    const restored = withKeptMounts(tx, service, before, nowMs);
    if (!sameServiceSpec(restored, service.spec))
      writes.rollBackService(tx, service, restored, nowMs);
  }
  return serviceId;
}

// Cancels the run that the step has begun, unless it has ended. Returns whether that stops a task.
function stopRunOf(tx: Transaction, release: Release, step: ReleaseStep): boolean {
  const service = serviceOfStep(tx, step);
  if (!service?.spec || !hasBegunRun(tx, release, step, service)) return false;
  if (decideRun(tx, service, service.spec, { cause: "undo", endsByItself: true }) !== "stop")
    return false;
  cancelRun(tx, service, stopReasonOf({ cause: "undo", release: release.number }));
  return unstoppedTasksOf(tx, step).some(({ desiredState }) => desiredState !== "READY");
}

// Stores a spec without a run. It is not validated: what it needs may be gone, which matters only to a later run.
function recordSpec(tx: Transaction, service: Service, spec: ServiceSpec, given: RunWrite): void {
  const write = { ...releaseAuthorship(tx, spec, given.nowMs), ...given };
  const { cause, nowMs } = write;
  const state = rolloutStateOf(tx, service, nowMs);
  const { author = "", release = 0 } = write;
  const written = withRecordedSpec(service, spec, state, {
    nowMs,
    author,
    release,
    isRollback: cause !== "deploy",
  });
  // That the spec does not run is settled. Going back may also stop a run that has the newer spec.
  const question = { cause: "rollback", endsByItself: true } as const;
  const effect = cause === "deploy" ? "keep" : decideRun(tx, service, spec, question);
  tx.update("service", withRunEffect(service, written, effect, write));
}

/** Rolls out a new secret or config version to services outside the release. Throws if one of them cannot use it. */
export function rollOutToOthers(
  tx: Transaction,
  { steps, isLimited: isLimitedToStack }: Release,
  { table, id, beforeId }: Release["files"][number],
  { writes, nowMs }: Pick<MoveContext, "writes" | "nowMs">,
): void {
  if (isLimitedToStack || beforeId === "") return;
  const releaseServiceIds = new Set(steps.map(({ serviceId }) => serviceId));
  writes.rollOutFile(tx, table as FileTable, id, (user) => !releaseServiceIds.has(user.id), nowMs);
}

function endRelease(tx: Transaction, release: Release, { writes, nowMs }: MoveContext): Release {
  const hasFailed = release.state === "RELEASE_UNDOING";
  if (!hasFailed) storeChangedVariables(tx, release, nowMs);
  for (const file of release.files) {
    const table = file.table as FileTable;
    if (file.beforeId === "") continue; // The release has replaced no earlier version.
    const isStillCurrent = tx.byName(table, file.name)?.id === file.id;
    if (!isStillCurrent) continue;
    try {
      if (hasFailed && !release.isTransient) makeCurrent(tx, table, file.beforeId, nowMs);
      else rollOutToOthers(tx, release, file, { writes, nowMs });
    } catch (error) {
      // Since the release was accepted, the version was removed, or a service started using the name in an incompatible
      // way.
      if (!isClusterError(error)) throw error;
    }
  }
  return {
    ...release,
    state: hasFailed ? "RELEASE_FAILED" : "RELEASE_DEPLOYED",
    endedAt: toTimestamp(nowMs),
    steps: release.steps.map((step) => ({
      // A step's `damage` records that its service was broken before the release. A successful release clears that
      // record for the services that have recovered.
      ...(hasFailed ? step : withDamageLeft(tx, step, nowMs)),
      before: null,
      // Nothing returns to a transient release, so it must not keep images or versions of files in use.
      ...(release.isTransient && { spec: null, image: "" }),
    })),
    files: release.isTransient ? [] : release.files.map((file) => ({ ...file, beforeId: "" })),
  };
}

function withStep(release: Release, step: ReleaseStep, change: Partial<ReleaseStep>): Release {
  const steps = release.steps.map((candidate) =>
    candidate === step ? { ...candidate, ...change } : candidate,
  );
  return { ...release, steps };
}
