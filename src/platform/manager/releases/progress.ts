import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { StepProgress } from "../../../gen/skep/StepProgress.ts";
import { updateReasonOf } from "../../../model/reasons.ts";
import { awaitsFallback } from "../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { keptImageText } from "./databases.ts";
import { judgeGoal, runsOnce, serviceOf, type Verdict } from "./judge-step.ts";
import { lastRunOf } from "./last-run.ts";
import { gatesOf, verdictOn } from "./next-move.ts";

/** Pure: how far the services that a release changes are. After a failure: how far they are on their way back. */
export function progressOf(release: Release, view: StoreView, nowMs: number): StepProgress[] {
  const steps = release.steps.filter(
    ({ action, staysStopped }) =>
      action !== "STEP_KEEP" && action !== "STEP_RECORD" && !staysStopped,
  );
  if (release.failure !== null) return steps.flatMap((step) => wayBack(release, step, view, nowMs));
  const next = steps.find(({ action, begunAt }) => action !== "STEP_REMOVE" && begunAt === null);
  return steps.flatMap((step) => {
    if (step.action === "STEP_REMOVE") return [];
    if (release.state === "RELEASE_DEPLOYED") return shown(step, view, { kind: "done" });
    const verdict = verdictOn(release, step, view, nowMs);
    if (verdict !== undefined) return shown(step, view, verdict);
    const gates = step === next ? gatesOf(release, step, view, nowMs) : [];
    const gate = gates.find(({ verdict: { kind } }) => kind !== "done");
    const why =
      gate?.verdict.kind === "working" && gate.verdict.note ? `: ${gate.verdict.note}` : "";
    // A service that the release has not changed has no line of its own to say what is wrong.
    const isKept = release.steps.some(({ name, begunAt }) => name === gate?.service && !begunAt);
    const note = gate === undefined ? "" : `for ${gate.service}${isKept ? why : ""}`;
    return { name: step.name, state: "waiting", readyTasks: 0, wantedTasks: 0, note };
  });
}

function wayBack(
  release: Release,
  step: ReleaseStep,
  view: StoreView,
  nowMs: number,
): StepProgress[] {
  const service = serviceOf(view, step);
  const hasRestarted =
    step.action === "STEP_UPDATE" && !runsOnce(release.steps, step) && !step.hadCompleted;
  if (service === undefined || step.undoneAt === null || service.stopped) return [];
  if (step.action === "STEP_CREATE")
    return [{ ...shown(step, view, { kind: "done" }), state: "stays" }];
  if (!hasRestarted && step.action !== "STEP_REMOVE") return [];
  const wait = {
    sinceMs: timestampMs(step.undoneAt),
    timeoutMs: release.timeoutMs,
    nowMs,
    damage: step.damage,
  };
  if (awaitsFallback(service)) {
    const note = "its earlier version has failed to start";
    return [shown(step, view, { kind: "working", untilMs: nowMs, note })];
  }
  const progress = shown(step, view, judgeGoal(view, service, "updated", wait));
  return [progress.state === "done" ? { ...progress, note: exceptionOf(step, service) } : progress];
}

// Why a service that has gone back does not run what it ran before the release; "" if it does.
function exceptionOf({ name, keepsImage }: ReleaseStep, service: Service): string {
  if (updateReasonOf(service)?.kind === "rollback-failed")
    return `service ${name} keeps its new version, because the earlier one no longer starts`;
  return keepsImage ? keptImageText(service.spec) : "";
}

function shown(step: ReleaseStep, view: StoreView, verdict: Verdict): StepProgress {
  const service = serviceOf(view, step);
  const { ready = 0, wanted = 0 } = service === undefined ? {} : lastRunOf(view, service);
  const note =
    verdict.kind === "done" ? "" : verdict.kind === "failed" ? verdict.message : verdict.note;
  return { name: step.name, state: verdict.kind, readyTasks: ready, wantedTasks: wanted, note };
}
