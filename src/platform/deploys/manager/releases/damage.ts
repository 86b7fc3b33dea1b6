import { isDeepStrictEqual } from "node:util";
import type { Damage } from "../../../../gen/skep/Damage.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { isPaused } from "../../../../manager/orchestrator/update-status.ts";
import { storagesOf, taskStorageSpecOf } from "../../../../model/handover/storages.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { isJob } from "../../../../model/service-mode.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isBroken } from "../../../monitoring/manager/service-status/broken-slot.ts";
import { desiredSlots } from "../../../monitoring/manager/service-status/desired-slots.ts";
import { runsOnce, serviceOfStep } from "./evaluate-step.ts";
import { lastRunOf } from "./last-run.ts";

/**
 * Records each step's `damage`: how many slots of its service were already broken before the release. These may stay
 * broken without failing the release (decision 0082).
 */
export function withDamage(
  view: StoreView,
  steps: readonly ReleaseStep[],
  nowMs: number,
): ReleaseStep[] {
  const marked = steps.map((step) => {
    const service = serviceOfStep(view, step);
    if (!service || !step.spec || isJob(step) || runsOnce(steps, step)) return step;
    const damage = damageOf(view, service, nowMs);
    const mustWork =
      gainsEndpoint(service.spec, step.spec) || changesStorage(service.spec, step.spec);
    return damage && !mustWork ? { ...step, damage } : step;
  });
  // If the release only tries to repair one fully broken service, there is nothing else to preserve, so let it fail
  // normally.
  const [first, ...others] = marked.filter(
    ({ action, damage }) => action !== "STEP_KEEP" || damage,
  );
  const onlyRepairsDeadService = others.length === 0 && first?.damage?.working === 0;
  return onlyRepairsDeadService ? [...steps] : marked;
}

/** For a successful release, clears the step's `damage` unless the service is still broken. */
export function withDamageLeft(view: StoreView, step: ReleaseStep, nowMs: number): ReleaseStep {
  // `_damage` is protobuf's presence marker for the field.
  const { damage, _damage, ...rest } = step;
  const service = damage && serviceOfStep(view, step);
  if (!service) return rest;
  const { ready, wanted } = lastRunOf(view, service);
  const isStillBroken = ready < wanted || damageOf(view, service, nowMs) !== undefined;
  return isStillBroken ? step : rest;
}

/** Warns about already broken services that the release changes or depends on. */
export function damageWarnings(steps: readonly ReleaseStep[]): string[] {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  const awaited = changing.flatMap(({ dependsOn }) => dependsOn.map(({ service }) => service));
  return steps.flatMap(({ name, action, damage }) => {
    if (!damage) return [];
    const start = `service ${name} is already broken, with ${damage.working} of ${damage.working + damage.broken} tasks working`;
    if (action !== "STEP_KEEP") return `${start}; if it stays so, the release is not undone`;
    return awaited.includes(name) ? `${start}; the release does not wait for it to recover` : [];
  });
}

function damageOf(view: StoreView, service: Service, nowMs: number): Damage | undefined {
  // After an undo without a run, the failed tasks are those of the undone version, and excuse nothing.
  if (service.stopped || service.lastRun?.isOtherVersion) return undefined;
  const { slots } = desiredSlots(view, service);
  const broken = slots.filter((slot) => isBroken(view, service, slot, nowMs)).length;
  const working = slots.length - broken;
  // Slots broken by a paused update are not excused: the next version must work in them before it replaces the healthy
  // ones.
  return broken === 0 || (working > 0 && isPaused(service)) ? undefined : { broken, working };
}

// A service that gains a route or port must work, because it may be taking that over from a working service.
function gainsEndpoint(before: ServiceSpec | null, spec: ServiceSpec): boolean {
  const endpointsOf = (version: ServiceSpec | null) => [
    ...routesOf(version?.annotations?.labels).map(({ host, path }) => host + path),
    ...(version?.endpoint?.ports ?? []).map(({ publishedPort }) => publishedPort),
  ];
  const previous = endpointsOf(before);
  return endpointsOf(spec).some((endpoint) => !previous.includes(endpoint));
}

// A service whose storage changes must work, so that a broken version does not detach it from its data.
function changesStorage(before: ServiceSpec | null, spec: ServiceSpec): boolean {
  const dataOf = (version: ServiceSpec | null) =>
    new Set(
      storagesOf(taskStorageSpecOf(version)).map(({ path, mount }) => `${mount.target}:${path}`),
    );
  return !isDeepStrictEqual(dataOf(before), dataOf(spec));
}
