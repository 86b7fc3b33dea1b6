import { must, unreachable } from "../../../base/assert.ts";
import { isClusterError } from "../../../base/errors.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { FileTable } from "../../../manager/common/file-references.ts";
import { assessSpec } from "../../../manager/orchestrator/stability/spec-outcome.ts";
import { wantedPathsOf } from "../../../model/handover/storages.ts";
import { runsAlike, sameServiceSpec } from "../../../model/specs/same-specs.ts";
import { rollbackTargetOf } from "../../../model/specs/spec-history.ts";
import { withStopped } from "../../../model/stopped-service.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { goalsAhead, goalsBack } from "../data/handover/goals.ts";
import { yieldPaths } from "../data/handover/take-over.ts";
import { checkChangedDrivers } from "../data/volumes/changed-drivers.ts";
import { makeCurrent } from "../stacks/file-versions/versions.ts";
import { stackMask } from "../stacks/variables/hidden.ts";
import { storeChanged } from "../stacks/variables/release-inputs.ts";
import { withDamageLeft } from "./damage.ts";
import { undoTargetOf } from "./databases.ts";
import { staysForSetup } from "./first-start.ts";
import { handOverTo } from "./handovers.ts";
import { assertProgress, assertRelease } from "./invariants.ts";
import { type Failure, hasSpec, runsOnce, serviceOf } from "./judge-step.ts";
import { isAtRest, withPresentRun } from "./last-run.ts";
import type { Move } from "./next-move.ts";
import type { Writes } from "./writes.ts";

export interface MoveContext {
  readonly writes: Writes;
  readonly nowMs: number;
  newId(): string;
}

/** Makes a move. The release records it in the same transaction, so no leader makes it twice. */
export function applyMove(
  tx: Transaction,
  release: Release,
  move: Exclude<Move, { kind: "wait" }>,
  context: MoveContext,
): void {
  const next = moved(tx, release, move, context);
  assertRelease(tx, next);
  assertProgress(release, next);
  tx.update("release", next);
}

/** Pure: the release as it begins to go back. */
export function failed(release: Release, { message, taskId }: Failure, nowMs: number): Release {
  const failure = { message, taskId, at: toTimestamp(nowMs), log: "", isLogRead: false };
  return { ...release, state: "RELEASE_UNDOING", failure };
}

/** Does to the service what the step says, and returns its id with the warnings. Throws the cluster's refusal. */
export function writeStep(
  tx: Transaction,
  steps: readonly ReleaseStep[],
  step: ReleaseStep,
  isRollback: boolean,
  { writes, nowMs, newId }: MoveContext,
): { readonly serviceId: string; readonly warnings: string[] } {
  const { serviceId, spec } = step;
  const found = handOverTo(tx, step, spec, goalsAhead(steps));
  const service = found && !step.staysStopped ? withStopped(found, false, nowMs) : found;
  if (spec === null) {
    if (service !== undefined) writes.removeService(tx, service);
    return { serviceId, warnings: [] };
  }
  if (service === undefined) {
    const id = newId();
    return { serviceId: id, warnings: writes.createService(tx, id, spec, nowMs) };
  }
  if (step.action === "STEP_RECORD") return { serviceId, warnings: record(tx, service, spec) };
  // The way back of a service lacks this check, and an earlier release may have had its volume elsewhere.
  if (isRollback) checkChangedDrivers(tx, { id: serviceId, spec }, service.spec);
  const write = isRollback ? writes.returnService : writes.updateService;
  return { serviceId, warnings: write(tx, service, spec, nowMs) };
}

function moved(
  tx: Transaction,
  release: Release,
  move: Exclude<Move, { kind: "wait" }>,
  context: MoveContext,
): Release {
  switch (move.kind) {
    case "begin":
      return allBegun(tx, release, move.steps, context);
    case "fail":
      return failed(release, move, context.nowMs);
    case "undo":
      return undone(tx, release, move.step, context);
    case "end":
      return ended(tx, release, context);
    default:
      return unreachable(move);
  }
}

function allBegun(
  tx: Transaction,
  release: Release,
  steps: readonly ReleaseStep[],
  context: MoveContext,
): Release {
  let next = release;
  for (const step of steps) {
    next = begun(tx, next, step, context);
    if (next.failure !== null) break;
    // The checks of the following step read from the release where other services are heading.
    tx.update("release", next);
  }
  return next;
}

function begun(
  tx: Transaction,
  release: Release,
  step: ReleaseStep,
  context: MoveContext,
): Release {
  const before = specToUndoTo(tx, step, context.nowMs);
  try {
    const { serviceId } = writeStep(tx, release.steps, step, release.rollbackTo > 0, context);
    // The service may have got something on the way, such as stored credentials.
    const spec = step.spec && must(tx.get("service", serviceId), "the service").spec;
    return withStep(release, step, {
      serviceId,
      spec,
      before,
      begunAt: toTimestamp(context.nowMs),
    });
  } catch (error) {
    if (!isClusterError(error)) throw error;
    const message = `service ${step.name} was refused: ${stackMask(tx, release.stack)(error.message)}`;
    return failed(release, { message, taskId: "" }, context.nowMs);
  }
}

// Undoing a release must not roll out the spec of an earlier update that has failed.
function specToUndoTo(view: StoreView, step: ReleaseStep, nowMs: number): ServiceSpec | null {
  const service = serviceOf(view, step);
  if (service === undefined) return null;
  const { outcome, isRollingOut } = assessSpec(view, service, nowMs);
  const isUnproven = isRollingOut && outcome !== "SPEC_STABLE" && step.action !== "STEP_RETRY";
  return (isUnproven && rollbackTargetOf(service)) || service.spec;
}

function undone(
  tx: Transaction,
  release: Release,
  step: ReleaseStep,
  context: MoveContext,
): Release {
  const undoneAt = toTimestamp(context.nowMs);
  try {
    const service = step.begunAt && serviceOf(tx, step);
    const before =
      service && step.before ? undoTargetOf(tx, service, step.before, context.nowMs) : step.before;
    const serviceId = undoStep(tx, release, { ...step, before }, context);
    const barred = step.wasBarred ? tx.get("service", serviceId) : undefined;
    if (barred !== undefined) yieldPaths(tx, barred, wantedPathsOf(barred.spec));
    const started = step.wasStopped ? tx.get("service", serviceId) : undefined;
    if (started !== undefined) tx.update("service", withStopped(started, true, context.nowMs));
    const { spec } = tx.get("service", serviceId) ?? {};
    const isNotBack = step.begunAt && before && spec && !runsAlike(spec.task, before.task);
    return withStep(release, step, {
      undoneAt,
      serviceId,
      ...(isNotBack && { isNotBack }),
      ...(before !== step.before && { keepsImage: true }),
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
  const takeBack = (spec: ServiceSpec | null) => handOverTo(tx, step, spec, goalsBack(steps));
  if (action === "STEP_REMOVE" && begunAt !== null && before !== null) {
    takeBack(before);
    const id = newId();
    writes.createService(tx, id, before, nowMs);
    return id;
  }
  const found = serviceOf(tx, step);
  if (found === undefined || staysForSetup(tx, release, step)) return serviceId;
  // Its step has not begun, it has rolled back by itself, or somebody else has changed it.
  const keepsSpec = begunAt === null || !hasSpec(found, step.spec);
  const service = must(takeBack(keepsSpec ? found.spec : before), "the service");
  if (keepsSpec) return serviceId;
  if (before === null) writes.removeService(tx, service);
  else if (runsOnce(steps, step) || (step.hadCompleted && isAtRest(tx, service)))
    record(tx, service, withPresentRun(service, before));
  else if (action !== "STEP_RETRY" && !sameServiceSpec(before, service.spec))
    writes.returnService(tx, service, before, nowMs);
  return serviceId;
}

// Gives a job a spec without a new run: the version of the spec stays, so the orchestrator sees no change.
function record(tx: Transaction, service: Service, spec: ServiceSpec): string[] {
  tx.update("service", { ...service, spec });
  return [];
}

/** Gives a release's new version of a secret or config to its users outside the release. Throws if one cannot take it. */
export function rollOutToOthers(
  tx: Transaction,
  { steps, isLimited }: Release,
  { table, id, beforeId }: Release["files"][number],
  { writes, nowMs }: Pick<MoveContext, "writes" | "nowMs">,
): void {
  if (isLimited || beforeId === "") return;
  const own = new Set(steps.map(({ serviceId }) => serviceId));
  writes.rollOutFile(tx, table as FileTable, id, (user) => !own.has(user.id), nowMs);
}

function ended(tx: Transaction, release: Release, { writes, nowMs }: MoveContext): Release {
  const hasFailed = release.state === "RELEASE_UNDOING";
  if (!hasFailed) storeChanged(tx, release, nowMs);
  for (const file of release.files) {
    const table = file.table as FileTable;
    if (file.beforeId === "" || tx.byName(table, file.name)?.id !== file.id) continue;
    try {
      if (hasFailed) makeCurrent(tx, table, file.beforeId, nowMs);
      else rollOutToOthers(tx, release, file, { writes, nowMs });
    } catch (error) {
      // Since the release was accepted, a user has removed the version, or has put the name to a use that it does not fit.
      if (!isClusterError(error)) throw error;
    }
  }
  return {
    ...release,
    state: hasFailed ? "RELEASE_FAILED" : "RELEASE_DEPLOYED",
    endedAt: toTimestamp(nowMs),
    steps: release.steps.map((step) => ({
      ...(hasFailed ? step : withDamageLeft(tx, step, nowMs)),
      before: null,
    })),
    files: release.files.map((file) => ({ ...file, beforeId: "" })),
  };
}

function withStep(release: Release, step: ReleaseStep, change: Partial<ReleaseStep>): Release {
  const steps = release.steps.map((one) => (one === step ? { ...one, ...change } : one));
  return { ...release, steps };
}
