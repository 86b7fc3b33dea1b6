import { routesIn } from "../../../../api/syntax/service-labels.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { isPrepared } from "../../../../manager/orchestrator/handover/handover.ts";
import { mayHaveConverted } from "../../../../manager/orchestrator/revisions/has-served.ts";
import {
  earliestProofMs,
  slotHealthOf,
} from "../../../../manager/orchestrator/revisions/slot-health.ts";
import {
  imageChangeIn,
  planImageChange,
  withKeptImage,
} from "../../../../manager/orchestrator/served-images/kept-image.ts";
import { healthTimeMs } from "../../../../model/health-time.ts";
import { servedImageOf } from "../../../../model/specs/served-files.ts";
import {
  allowsAnyImage,
  withServed,
  withServedImage,
} from "../../../../model/specs/served-images.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { desiredSlots } from "../../../monitoring/manager/service-status/desired-slots.ts";
import { attemptsMax } from "../../../monitoring/manager/service-status/rollout.ts";
import { hasSpec, runsOnce, serviceOfStep } from "./evaluate-step.ts";
import { lastRunOf } from "./last-run.ts";

// The undo of a failed release leaves a service on a new image that has served its data (decision 0226).

/** Without a health check, a server may take this long to find that it cannot read its files. */
const uncheckedStartMs = 30_000;

/** The spec with which an undone step leaves its service. It is `step.before` itself unless an image must stay. */
export function undoTargetOf(
  view: StoreView,
  { steps }: Release,
  step: ReleaseStep,
  nowMs: number,
): ServiceSpec | null {
  const { before } = step;
  if (before === null || runsOnce(steps, step)) return before;
  return withKeptImage(view, serviceOfStep(view, step), before, nowMs);
}

/** Until when undoing a step waits to see whether a new image serves its data. 0 if there is no need to wait. */
export function upgradeDecidedAtMs(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  nowMs: number,
): number {
  const service = step.action === "STEP_UPDATE" ? serviceOfStep(view, step) : undefined;
  if (!service?.spec || !step.before || runsOnce(release.steps, step)) return 0;
  const isAtStake =
    mayHaveConverted(service, step.before, service.spec) &&
    !allowsAnyImage(service.spec) &&
    imageChangeIn(view, withServed([], service.spec), step.before) !== undefined;
  if (!isAtStake) return 0;
  const { slots } = desiredSlots(view, service);
  // A prepared task has reached the state READY, so its node has the new image and can start it at any moment.
  const hasStarted = slots.some(({ clean: upToDateTasks }) =>
    upToDateTasks.some((task) => task.desiredState === "RUNNING" && isPrepared(task)),
  );
  const keepsFailing = slots
    .map(slotHealthOf(service, nowMs))
    .some(({ failures }) => failures >= attemptsMax);
  if (!hasStarted || keepsFailing) return 0;
  // The earliest time at which a new task can have run for long enough to count as working.
  const provenAtMs = earliestProofMs(service, slots, nowMs);
  const hasHealthCheck = healthTimeMs(service.spec.task) > 0;
  const decidedAtMs = hasHealthCheck
    ? provenAtMs
    : Math.max(provenAtMs, lastRunOf(view, service).upAtMs + uncheckedStartMs);
  const deadlineMs = timestampMs(release.failure?.at) + uncheckedStartMs + release.timeoutMs;
  return Math.min(decidedAtMs, deadlineMs);
}

/**
 * Moves the steps of a deploy whose image an undo would keep to the end, so that another failure does not leave the stack
 * in two versions. A step stays if it changes more than the image, or if a changed service depends on it.
 */
export function withDeferredUpgrades(
  view: StoreView,
  steps: readonly ReleaseStep[],
  needed: readonly string[],
  nowMs: number,
): ReleaseStep[] {
  const [deferred, late] = [new Set<ReleaseStep>(), new Set<ReleaseStep>()];
  for (const step of steps) {
    if (needed.includes(step.name) || runsOnce(steps, step)) continue;
    if (!onlyUpgrades(view, step, nowMs)) continue;
    const dependents = dependentsOf(steps, step);
    if (dependents.some(({ action }) => action !== "STEP_KEEP")) continue;
    deferred.add(step);
    // A later rollback needs each service to follow its dependencies.
    for (const moved of [step, ...dependents]) late.add(moved);
  }
  return steps
    .toSorted((a, b) => Number(late.has(a)) - Number(late.has(b)))
    .map((step) => (deferred.has(step) ? { ...step, isDeferred: true } : step));
}

// Other services may need one that is down, or its new settings, without declaring it.
function onlyUpgrades(view: StoreView, step: ReleaseStep, nowMs: number): boolean {
  const service = step.action === "STEP_UPDATE" ? serviceOfStep(view, step) : undefined;
  if (!service?.spec || !step.spec || !planImageChange(view, service, step.spec, nowMs))
    return false;
  const { ready, wanted } = lastRunOf(view, service);
  const withOldImage = withServedImage(step.spec, servedImageOf(service.spec), service.spec);
  const routesOf = ({ annotations }: ServiceSpec) => routesIn(annotations?.labels);
  return (
    ready > 0 &&
    ready >= wanted &&
    step.buildKey === "" &&
    !allowsAnyImage(step.spec) &&
    hasSpec(service, withOldImage) &&
    routesOf(service.spec) === routesOf(step.spec)
  );
}

// Direct and indirect. Each step follows its dependencies.
function dependentsOf(steps: readonly ReleaseStep[], { name }: ReleaseStep): ReleaseStep[] {
  const names = new Set([name]);
  for (const step of steps)
    if (step.dependsOn.some(({ service }) => names.has(service))) names.add(step.name);
  return steps.filter((step) => step.name !== name && names.has(step.name));
}
