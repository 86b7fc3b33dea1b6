import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { StepProgress } from "../../../../gen/skep/StepProgress.ts";
import { returnsAsWorker } from "../../../../manager/orchestrator/runs/workers.ts";
import { shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { updateReasonOf, waitReasonOf } from "../../../../model/reasons.ts";
import { hasSucceeded } from "../../../../model/releases.ts";
import { awaitsFallback } from "../../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withVolumeNote } from "../../../monitoring/manager/service-status/volume-notes.ts";
import { evaluateGoal, runsOnce, serviceOfStep, type Verdict } from "./evaluate-step.ts";
import { retainedImageText } from "./kept-images.ts";
import { lastRunOf } from "./last-run.ts";
import { evaluateStartedSteps, gatesOf } from "./next-move.ts";
import { isOnlyWatched } from "./only-watched.ts";
import { mayFinishUntilMs, stopsUntilMs, unstoppedTasksOf } from "./step-runs.ts";
import { closedGateOf, nextStepIndex } from "./transient-gates.ts";

/** The progress of each service that a release changes. After a failure, the progress of undoing those changes. */
export function progressOf(release: Release, view: StoreView, nowMs: number): StepProgress[] {
  if (release.isTransient) return transientProgress(release, view, nowMs);
  const steps = release.steps.filter(
    ({ action, staysStopped }) =>
      action !== "STEP_KEEP" && action !== "STEP_RECORD" && !staysStopped,
  );
  if (release.failure !== null)
    return steps.flatMap((step) => undoProgress(release, step, view, nowMs));
  const next = steps.find(({ action, begunAt }) => action !== "STEP_REMOVE" && begunAt === null);
  const isDeployed = release.state === "RELEASE_DEPLOYED";
  const verdicts = isDeployed ? undefined : evaluateStartedSteps(release, view, nowMs);
  return steps.flatMap((step) => {
    if (step.action === "STEP_REMOVE") return [];
    if (isDeployed) return toProgress(step, view, { kind: "done" });
    const verdict = verdicts?.get(step);
    if (verdict !== undefined) {
      const progress = toProgress(step, view, verdict);
      return isOnlyWatched(view, release, step, progress) ? { ...progress, isUp: true } : progress;
    }
    const wait = step === next ? dependencyWait(release, step, view, nowMs) : { note: "" };
    return { name: step.name, state: "waiting", readyTasks: 0, wantedTasks: 0, ...wait };
  });
}

// Lists every step. One is done once the release has passed it.
function transientProgress(release: Release, view: StoreView, nowMs: number): StepProgress[] {
  const { state, steps } = release;
  const gate = state === "RELEASE_DEPLOYING" ? closedGateOf(release, view, nowMs) : undefined;
  const reached = gate ? steps.indexOf(gate.step) : nextStepIndex(release);
  return steps.map((step, index) => {
    const isDone = index < reached || hasSucceeded(release);
    const progress = {
      name: step.name,
      state: isDone ? "done" : "waiting",
      readyTasks: 0,
      wantedTasks: 0,
      note: "",
    };
    if (step !== gate?.step || gate.verdict.kind !== "working") return progress;
    const tasks = view.tasksOfService(view.byName("service", gate.dependency.service)?.id ?? "");
    return {
      ...progress,
      note: gate.verdict.note,
      awaits: gate.dependency,
      awaitsTransfer: tasks.some(
        (task) => shouldRun(task) && waitReasonOf(withVolumeNote(view, task)) === "volume-transfer",
      ),
      ...blockerOf(gate.verdict),
    };
  });
}

/** Names the first dependency that the step is waiting for. The note is "" if there is none. */
function dependencyWait(
  release: Release,
  step: ReleaseStep,
  view: StoreView,
  nowMs: number,
): Pick<StepProgress, "note" | "blocker"> {
  const gate = gatesOf(release, step, view, nowMs).find(({ verdict }) => verdict.kind !== "done");
  if (gate === undefined) return { note: step.isDeferred ? "for the other services" : "" };
  const { service, verdict } = gate;
  // An unchanged dependency has no progress line of its own, so its problem is shown here.
  const isUnchanged = release.steps.some(({ name, begunAt }) => name === service && !begunAt);
  const problem = isUnchanged && verdict.kind === "working" ? verdict.note : "";
  const note = problem ? `for ${service}: ${problem}` : `for ${service}`;
  return { note, ...blockerOf(verdict) };
}

function blockerOf(verdict: Verdict): Pick<StepProgress, "blocker"> {
  const blocker = verdict.kind === "working" ? verdict.findBlocker?.() : undefined;
  return blocker ? { blocker } : {};
}

function undoProgress(
  release: Release,
  step: ReleaseStep,
  view: StoreView,
  nowMs: number,
): StepProgress[] {
  const ofRun = runVerdictOf(release, step, view, nowMs);
  if (ofRun !== undefined) return [{ ...toProgress(step, view, ofRun.verdict), note: ofRun.note }];
  const service = serviceOfStep(view, step);
  // A removed job is restored without a run.
  if (service?.lastRun?.cancellation) return [];
  const isWorker = service && returnsAsWorker(view, service, service.spec);
  const isScript = runsOnce(release.steps, step) || (step.hadCompleted && !isWorker);
  const undoRestartsTasks = step.action === "STEP_UPDATE" && !isScript;
  if (service === undefined || step.undoneAt === null || service.stopped) return [];
  // A created service that outlives the undo was left running on purpose, since it may be initializing its data.
  if (step.action === "STEP_CREATE")
    return [{ ...toProgress(step, view, { kind: "done" }), state: "stays" }];
  if (!undoRestartsTasks && step.action !== "STEP_REMOVE") return [];
  const wait = {
    sinceMs: timestampMs(step.undoneAt),
    timeoutMs: release.timeoutMs,
    nowMs,
    damage: step.damage,
  };
  if (awaitsFallback(service)) {
    const note = "its earlier version has failed to start";
    return [toProgress(step, view, { kind: "working", untilMs: nowMs, note })];
  }
  const progress = toProgress(step, view, evaluateGoal(view, service, "updated", wait));
  return [
    progress.state === "done" ? { ...progress, note: incompleteUndoNote(step, service) } : progress,
  ];
}

// Describes a run that may still finish, or that the undo has stopped.
function runVerdictOf(release: Release, step: ReleaseStep, view: StoreView, nowMs: number) {
  const working = (note: string) => ({
    verdict: { kind: "working", untilMs: nowMs, note } as const,
    note,
  });
  if (mayFinishUntilMs(view, release, step) > nowMs)
    return working(
      `its run may finish first; \`skep stack rollback ${release.stack} --cancel ${release.number}\` stops it`,
    );
  if (!step.stoppedRun) return undefined;
  const isUndoing = release.state === "RELEASE_UNDOING";
  if (isUndoing && stopsUntilMs(view, step) > nowMs) return working("stopping its run");
  const isUnconfirmed = unstoppedTasksOf(view, step).some((task) => !shouldRun(task));
  const fate = isUnconfirmed
    ? "was told to stop, but its node has not confirmed that"
    : "was stopped";
  const note = `the run of ${step.name} ${fate}, and its work may be half done`;
  return { verdict: { kind: "done" } as const, note };
}

// Explains why an undone service is not running its previous version. "" if it is.
function incompleteUndoNote(
  { name, keepsImage, isNotBack }: ReleaseStep,
  service: Service,
): string {
  if (updateReasonOf(service)?.kind === "rollback-failed")
    return `service ${name} keeps its new version, because the earlier one no longer starts`;
  if (keepsImage) return retainedImageText(service.spec);
  return isNotBack && service.kept?.superseded.length
    ? `service ${name} keeps its new mounts, because they have newer data than its anonymous volumes`
    : "";
}

function toProgress(step: ReleaseStep, view: StoreView, verdict: Verdict): StepProgress {
  const service = serviceOfStep(view, step);
  const { ready = 0, wanted = 0 } = service === undefined ? {} : lastRunOf(view, service);
  let note = "";
  if (verdict.kind === "failed") note = verdict.message;
  else if (verdict.kind === "working") note = verdict.note;
  return {
    name: step.name,
    state: verdict.kind,
    readyTasks: ready,
    wantedTasks: wanted,
    note,
    ...blockerOf(verdict),
  };
}
