import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { StepDependency } from "../../../../gen/skep/StepDependency.ts";
import { policyTextOf } from "../../../../model/autoscale.ts";
import { currentRevisionOf } from "../../../../model/specs/revisions.ts";
import { sameRevision } from "../../../../model/specs/same-specs.ts";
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

/** Whether a user has updated, scaled or removed the step's service since the release was planned. The step would undo that. */
export function isChangedMeanwhile({ meta }: Release, step: ReleaseStep, view: StoreView): boolean {
  const service = serviceOfStep(view, step);
  const { before } = step;
  if (!before || !step.spec) return false;
  if (!service) return true;
  const { author, createdAt } = currentRevisionOf(service);
  const isRevised =
    author !== "" &&
    timestampMs(createdAt) > timestampMs(meta?.createdAt) &&
    !sameRevision(withoutFileVersions(before), withoutFileVersions(service.spec));
  const isScaled =
    policyTextOf(service.spec) === undefined &&
    before.replicated?.replicas !== service.spec?.replicated?.replicas;
  return isRevised || isScaled;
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
  const wait = { sinceMs, timeoutMs, nowMs, wasWritten };
  const verdict = evaluateDependency(view, service, condition, wait);
  const isStopped = verdict.kind === "working" && service.stopped;
  return isStopped ? { kind: "failed", message: "it was stopped", taskId: "" } : verdict;
}

// A rotated secret does not count, because the step's write keeps the new version.
function withoutFileVersions(spec: ServiceSpec | null): ServiceSpec | null {
  const container = spec?.task?.container;
  if (!spec?.task || !container) return spec;
  const secrets = container.secrets.map((secret) => ({ ...secret, secretId: "" }));
  const configs = container.configs.map((config) => ({ ...config, configId: "" }));
  return { ...spec, task: { ...spec.task, container: { ...container, secrets, configs } } };
}
