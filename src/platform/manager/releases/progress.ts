import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { StepProgress } from "../../../gen/skep/StepProgress.ts";
import { updateReasonOf } from "../../../model/reasons.ts";
import { awaitsFallback } from "../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { retainedImageText } from "./databases.ts";
import { evaluateGoal, runsOnce, serviceOfStep, type Verdict } from "./evaluate-step.ts";
import { lastRunOf } from "./last-run.ts";
import { evaluateStepIfStarted, gatesOf } from "./next-move.ts";

/** The progress of each service that a release changes. After a failure, the progress of undoing those changes. */
export function progressOf(release: Release, view: StoreView, nowMs: number): StepProgress[] {
  const steps = release.steps.filter(
    ({ action, staysStopped }) =>
      action !== "STEP_KEEP" && action !== "STEP_RECORD" && !staysStopped,
  );
  if (release.failure !== null)
    return steps.flatMap((step) => undoProgress(release, step, view, nowMs));
  const next = steps.find(({ action, begunAt }) => action !== "STEP_REMOVE" && begunAt === null);
  return steps.flatMap((step) => {
    if (step.action === "STEP_REMOVE") return [];
    if (release.state === "RELEASE_DEPLOYED") return toProgress(step, view, { kind: "done" });
    const verdict = evaluateStepIfStarted(release, step, view, nowMs);
    if (verdict !== undefined) return toProgress(step, view, verdict);
    const wait = step === next ? dependencyWait(release, step, view, nowMs) : { note: "" };
    return { name: step.name, state: "waiting", readyTasks: 0, wantedTasks: 0, ...wait };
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
  if (gate === undefined) return { note: "" };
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
  const service = serviceOfStep(view, step);
  const undoRestartsTasks =
    step.action === "STEP_UPDATE" && !runsOnce(release.steps, step) && !step.hadCompleted;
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

// Explains why an undone service is not running its previous version. "" if it is.
function incompleteUndoNote({ name, keepsImage }: ReleaseStep, service: Service): string {
  if (updateReasonOf(service)?.kind === "rollback-failed")
    return `service ${name} keeps its new version, because the earlier one no longer starts`;
  return keepsImage ? retainedImageText(service.spec) : "";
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
