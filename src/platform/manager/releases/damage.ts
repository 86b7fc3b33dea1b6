import { isDeepStrictEqual } from "node:util";
import type { Damage } from "../../../gen/skep/Damage.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { isPaused } from "../../../manager/orchestrator/update-status.ts";
import { storagesOf, writerOf } from "../../../model/handover/storages.ts";
import { routesOf } from "../../../model/routes/service-routes.ts";
import { isJob } from "../../../model/service-mode.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { isBroken } from "../standing/broken-slot.ts";
import { wantedSlots } from "../standing/wanted-slots.ts";
import { runsOnce, serviceOf } from "./judge-step.ts";
import { lastRunOf } from "./last-run.ts";

/** Pure: the steps of a new release, each with what is broken in its service now (decision 0082). */
export function withDamage(
  view: StoreView,
  steps: readonly ReleaseStep[],
  nowMs: number,
): ReleaseStep[] {
  const marked = steps.map((step) => {
    const service = serviceOf(view, step);
    if (!service || !step.spec || isJob(step) || runsOnce(steps, step)) return step;
    const damage = damageOf(view, service, nowMs);
    const mustWork =
      gainsEntrance(service.spec, step.spec) || getsOtherData(service.spec, step.spec);
    return damage && !mustWork ? { ...step, damage } : step;
  });
  // A release that only tries to mend one service has nothing to keep if that fails.
  const [only, ...others] = marked.filter(({ action, damage }) => action !== "STEP_KEEP" || damage);
  return others.length === 0 && only?.damage?.working === 0 ? [...steps] : marked;
}

/** Pure: the step of a release that has succeeded. It keeps its damage only if some is left. */
export function withDamageLeft(view: StoreView, step: ReleaseStep, nowMs: number): ReleaseStep {
  const { damage, _damage, ...rest } = step;
  const service = damage && serviceOf(view, step);
  if (!service) return rest;
  const { ready, wanted } = lastRunOf(view, service);
  return ready < wanted || damageOf(view, service, nowMs) ? step : rest;
}

/** Pure: tells the user of the broken services that the release changes or would wait for. */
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
  if (service.stopped) return undefined;
  const { slots } = wantedSlots(view, service);
  const broken = slots.filter((slot) => isBroken(view, service, slot, nowMs)).length;
  const working = slots.length - broken;
  // The next version must prove itself in the slots that a paused update has broken, before it gets the others.
  return broken === 0 || (working > 0 && isPaused(service)) ? undefined : { broken, working };
}

// It may take that route or port from a service that works.
function gainsEntrance(before: ServiceSpec | null, spec: ServiceSpec): boolean {
  const entrancesOf = (one: ServiceSpec | null) => [
    ...routesOf(one?.annotations?.labels).map(({ host, path }) => host + path),
    ...(one?.endpoint?.ports ?? []).map(({ publishedPort }) => publishedPort),
  ];
  const had = entrancesOf(before);
  return entrancesOf(spec).some((entrance) => !had.includes(entrance));
}

// A version that never works must not part the service from its data.
function getsOtherData(before: ServiceSpec | null, spec: ServiceSpec): boolean {
  const dataOf = (one: ServiceSpec | null) =>
    new Set(storagesOf(writerOf(one)).map(({ path, mount }) => `${mount.target}:${path}`));
  return !isDeepStrictEqual(dataOf(before), dataOf(spec));
}
