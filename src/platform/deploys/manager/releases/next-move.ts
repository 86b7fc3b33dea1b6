import { isDeepStrictEqual } from "node:util";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  evaluateGoal,
  evaluateStep,
  type Failure,
  isPending,
  runsOnce,
  serviceOfStep,
  type Verdict,
  waitOfStep,
} from "./evaluate-step.ts";
import { type StartupTimes, startupTimesOf } from "./first-start.ts";
import { stoppedEarly } from "./handovers.ts";
import { heldUntilMs } from "./step-runs.ts";
import { closedGateOf, isChangedMeanwhile } from "./transient-gates.ts";
import { upgradeDecidedAtMs } from "./undone-images.ts";

/** How long an undo waits for the failed task's log to be read, in case its node does not respond. */
const logWaitMs = 10_000;
/** More steps in one move would block the event loop for too long. */
const stepsAtOnceMax = 10;

export type Move =
  | { readonly kind: "begin"; readonly steps: readonly ReleaseStep[] }
  | { readonly kind: "undo"; readonly step: ReleaseStep }
  | ({ readonly kind: "fail" } & Failure)
  | { readonly kind: "end" }
  | { readonly kind: "wait"; readonly untilMs: number };

/** Decides the next state transition of a running release (a deploy or rollback with one step per service). */
export function nextMove(release: Release, view: StoreView, nowMs: number): Move {
  if (release.isTransient) return nextTransientMove(release, view, nowMs);
  if (release.state === "RELEASE_UNDOING") return nextUndo(release, view, nowMs);
  const pending = release.steps.filter(isPending);
  const [step] = pending;
  const nextNonRemoval = pending.find(({ action }) => action !== "STEP_REMOVE");
  const dependencyVerdicts =
    nextNonRemoval === undefined
      ? []
      : gatesOf(release, nextNonRemoval, view, nowMs).map((gate) => gate.verdict);
  const areGatesOpen = dependencyVerdicts.every(({ kind }) => kind === "done");
  if (step !== undefined && areGatesOpen && continuesFullBatch(release, step))
    return { kind: "begin", steps: batchStartingAt(release, step) };
  const all = [...evaluateStartedSteps(release, view, nowMs).values(), ...dependencyVerdicts];
  const failure = all.find((verdict) => verdict.kind === "failed");
  if (failure !== undefined) return { ...failure, kind: "fail" };
  // Trailing removals and deferred steps wait until all other steps have succeeded. An earlier removal waits until the step after it can
  // begin.
  const awaited =
    nextNonRemoval === undefined || nextNonRemoval.isDeferred ? all : dependencyVerdicts;
  if (awaited.every(({ kind }) => kind === "done")) {
    return step === undefined
      ? { kind: "end" }
      : { kind: "begin", steps: batchStartingAt(release, step) };
  }
  const times = all.flatMap((verdict) => (verdict.kind === "working" ? verdict.untilMs : []));
  return { kind: "wait", untilMs: Math.min(...times) };
}

/** The verdicts of the steps that have started tasks, in their order. */
export function evaluateStartedSteps(
  release: Release,
  view: StoreView,
  nowMs: number,
): Map<ReleaseStep, Verdict> {
  const times = startupTimesOf(view, release, nowMs);
  const verdicts = new Map<ReleaseStep, Verdict>();
  for (const step of release.steps) {
    const verdict = evaluateStepIfStarted(release, step, view, nowMs, times);
    if (verdict !== undefined) verdicts.set(step, verdict);
  }
  return verdicts;
}

function evaluateStepIfStarted(
  release: Release,
  step: ReleaseStep,
  view: StoreView,
  nowMs: number,
  times: StartupTimes,
): Verdict | undefined {
  if (step.action === "STEP_REMOVE" || step.serviceId === "") return undefined;
  const service = serviceOfStep(view, step);
  if (service === undefined) {
    const message = `service ${step.name} was removed during the deploy`;
    return { kind: "failed", message, taskId: "" };
  }
  // STEP_RECORD only stores a spec, without running it.
  if (step.begunAt === null || step.action === "STEP_RECORD") return undefined;
  if (step.staysStopped && service.stopped) return { kind: "done" };
  return evaluateStep(view, release, step, service, nowMs, times);
}

/**
 * Evaluates the `depends_on` conditions that block a step, including those inherited from unchanged services before it.
 */
export function gatesOf(
  release: Release,
  step: ReleaseStep,
  view: StoreView,
  nowMs: number,
): { readonly service: string; readonly verdict: Verdict }[] {
  const { steps, meta, rollbackTo } = release;
  const byName = new Map(steps.map((candidate) => [candidate.name, candidate]));
  const inherited = steps
    .slice(0, steps.indexOf(step))
    .filter(({ action }) => action === "STEP_KEEP")
    .flatMap(({ dependsOn }) => dependsOn)
    .filter(({ service }) => byName.get(service)?.begunAt);
  const lastProgressMs = Math.max(
    timestampMs(meta?.createdAt),
    ...steps.map(({ begunAt }) => timestampMs(begunAt)),
  );
  const times = startupTimesOf(view, release, nowMs);
  return [...inherited, ...step.dependsOn].flatMap(({ service: name, condition }) => {
    const dependency = byName.get(name);
    const service = dependency && serviceOfStep(view, dependency);
    if (!dependency || !service || dependency.action === "STEP_RECORD") return [];
    // A service that stays stopped needs no dependencies. If such a service is changed, the client has verified that
    // nothing depends on it.
    if (step.staysStopped || (dependency.staysStopped && dependency.action !== "STEP_KEEP"))
      return [];
    // A rollback runs no job, so it waits for none.
    if (rollbackTo > 0 && runsOnce(steps, dependency)) return [];
    // Nor does `skep env` wait for a run that it has not begun.
    const isLeftAlone =
      dependency.action === "STEP_KEEP" && (runsOnce(steps, dependency) || service.lastRun);
    if (isLeftAlone && release.origin?.inputs?.basedOn) return [];
    const sinceMs = dependency.begunAt ? timestampMs(dependency.begunAt) : lastProgressMs;
    const wait = { ...waitOfStep(release, dependency, nowMs, times), sinceMs };
    return { service: name, verdict: evaluateGoal(view, service, condition, wait) };
  });
}

// A transient release waits only for dependencies, and undoes nothing.
function nextTransientMove(release: Release, view: StoreView, nowMs: number): Move {
  if (release.failure !== null) return { kind: "end" };
  const verdict = closedGateOf(release, view, nowMs)?.verdict;
  if (verdict?.kind === "failed") return { ...verdict, kind: "fail" };
  if (verdict?.kind === "working") return { kind: "wait", untilMs: verdict.untilMs };
  const step = release.steps.find(isPending);
  if (step === undefined) return { kind: "end" };
  const steps = batchStartingAt(release, step);
  const changed = steps.find((next) => isChangedMeanwhile(release, next, view));
  if (changed === undefined) return { kind: "begin", steps };
  const message = `service ${changed.name} was changed while this deploy waited, so it and those after it were not deployed; to overwrite that change, deploy again`;
  return { kind: "fail", message, taskId: "" };
}

// Batches consecutive steps with the same action and dependencies, because every move re-evaluates all started steps.
function batchStartingAt({ steps }: Release, first: ReleaseStep): ReleaseStep[] {
  const index = steps.indexOf(first);
  const next = steps.slice(index, index + stepsAtOnceMax);
  const end = next.findIndex((step, offset) => offset > 0 && !mayJoin(step, first));
  return end < 0 ? next : next.slice(0, end);
}

// Whether only the limit of a move has kept the step from beginning with those before it. They need no verdict yet.
function continuesFullBatch({ steps }: Release, step: ReleaseStep): boolean {
  const index = steps.indexOf(step);
  const earlier = steps.slice(Math.max(0, index - stepsAtOnceMax), index);
  const isFull = earlier.length === stepsAtOnceMax && step.action !== "STEP_REMOVE";
  return isFull && earlier.every((other) => mayJoin(step, other));
}

function mayJoin({ action, dependsOn, isDeferred }: ReleaseStep, first: ReleaseStep): boolean {
  return !isDeferred && action === first.action && isDeepStrictEqual(dependsOn, first.dependsOn);
}

// Steps are undone in reverse order, so that each service's old ports are free again.
function nextUndo(release: Release, view: StoreView, nowMs: number): Move {
  const { steps, failure } = release;
  const pending = steps.filter(({ begunAt, undoneAt }) => begunAt && !undoneAt);
  // A step that has changed the image on data is only undone once it is clear whether the new image runs.
  // Likewise, a run keeps the services that it depends on until it has ended.
  const heldByRuns = heldUntilMs(view, release);
  const undoableAtMs = pending.map((step) =>
    Math.max(upgradeDecidedAtMs(view, release, step, nowMs), heldByRuns.get(step.name) ?? 0),
  );
  const waitsUntilMs = Math.min(
    ...[...undoableAtMs, ...heldByRuns.values()].filter((atMs) => atMs > nowMs),
  );
  const step =
    pending.findLast((_, index) => (undoableAtMs[index] ?? 0) <= nowMs) ??
    stoppedEarly(view, release);
  // Meanwhile, keep undoing other steps, except for services that may have given that service their ports or data:
  // removed ones, and those stopped before their step began.
  const isWaiting = Number.isFinite(waitsUntilMs);
  const canUndoMeanwhile = step?.begunAt && step.action !== "STEP_REMOVE";
  if (isWaiting && !canUndoMeanwhile) return { kind: "wait", untilMs: waitsUntilMs };
  const untilMs = timestampMs(failure?.at) + logWaitMs;
  const needsLog = failure !== null && failure.taskId !== "" && !failure.isLogRead;
  // Removing a service also removes its tasks' logs.
  const mayLoseLog = step === undefined || step.action === "STEP_CREATE";
  if (needsLog && mayLoseLog && nowMs < untilMs) return { kind: "wait", untilMs };
  return step === undefined ? { kind: "end" } : { kind: "undo", step };
}
