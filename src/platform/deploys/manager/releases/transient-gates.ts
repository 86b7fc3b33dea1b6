import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { StepDependency } from "../../../../gen/skep/StepDependency.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { evaluateDependency, isPending, serviceOfStep, type Verdict } from "./evaluate-step.ts";

/** A `depends_on` condition of a step that is not fulfilled. */
export interface ClosedGate {
  readonly step: ReleaseStep;
  readonly dependency: StepDependency;
  readonly verdict: Exclude<Verdict, { kind: "done" }>;
}

/** The index of the step after the last one that has begun. */
export function nextStepIndex({ steps }: Release): number {
  return steps.findLastIndex(({ begunAt }) => begunAt) + 1;
}

/** What keeps a transient release from its next write, or from its end. Unchanged services wait like the others. */
export function closedGateOf(
  release: Release,
  view: StoreView,
  nowMs: number,
): ClosedGate | undefined {
  for (const step of release.steps.slice(nextStepIndex(release))) {
    for (const dependency of step.dependsOn) {
      const verdict = evaluateGate(release, dependency, view, nowMs);
      if (verdict.kind === "done") continue;
      if (verdict.kind === "working") return { step, dependency, verdict };
      const message = `service ${step.name} waits for ${dependency.service}: ${verdict.message}`;
      return { step, dependency, verdict: { ...verdict, message } };
    }
    if (isPending(step)) break;
  }
  return undefined;
}

function evaluateGate(
  { steps, meta, timeoutMs }: Release,
  { service: name, condition }: StepDependency,
  view: StoreView,
  nowMs: number,
): Verdict {
  const step = steps.find((candidate) => candidate.name === name);
  const service = step && serviceOfStep(view, step);
  if (!service) return { kind: "failed", message: "it was removed", taskId: "" };
  if (step.action === "STEP_RECORD") return { kind: "done" };
  const sinceMs = timestampMs(step.begunAt ?? meta?.createdAt);
  const wasWritten = step.begunAt !== null;
  return evaluateDependency(view, service, condition, { sinceMs, timeoutMs, nowMs, wasWritten });
}
