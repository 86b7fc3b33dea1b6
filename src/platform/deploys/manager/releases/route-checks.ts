import { isDeepStrictEqual } from "node:util";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { Decision } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import {
  awaitsProbeResult,
  probeResultTimeoutMs,
} from "../../../sites/manager/traffic/evaluate-routes.ts";
import {
  emptyRouteCheck,
  isCleared,
  probedNames,
  type RouteCheckContext,
  runningTasks,
  servedRoutes,
  updateRouteCheck,
} from "../../../sites/manager/traffic/route-responses.ts";
import { serviceOfStep } from "./evaluate-step.ts";

/** Probe results are not in the store and cause no events, so they are polled. */
const pollIntervalMs = { beforeSteps: 50, later: 500 };

/**
 * Probes the routes of the services that a release creates. Returns what must be written or awaited before the release
 * can advance.
 */
export function checkRoutes(context: RouteCheckContext): Decision | undefined {
  const { view, release } = context;
  const newRoutedSteps =
    release.state === "RELEASE_DEPLOYING" ? release.steps.filter(isNewSite) : [];
  if (newRoutedSteps.length === 0) return undefined;
  const hasBegun = release.steps.some(({ begunAt }) => begunAt);
  if (!hasBegun && !newRoutedSteps.some(({ routeCheck }) => routeCheck))
    return probePreviousOwners(context, newRoutedSteps);
  const checks = new Map<ReleaseStep, RouteCheck>();
  const toProbe: Service[] = [];
  for (const step of newRoutedSteps) {
    const service = serviceOfStep(view, step);
    if (service === undefined || !step.routeCheck) continue;
    const check = updateRouteCheck(context, service, step.routeCheck);
    if (!isDeepStrictEqual(check, { ...step.routeCheck })) checks.set(step, check);
    // Keep probing until the results no longer cast suspicion on the service's routes.
    if (!isCleared(step, check)) toProbe.push(service);
  }
  const changes = [...probeOnly(view, release, toProbe), ...saveChecks(release, checks)];
  return changes.length > 0 ? { changes, alsoDecide: [release.stack] } : undefined;
}

/** When a waiting release should next poll the probe results. */
export function nextRoutePollMs(view: StoreView, { steps }: Release, nowMs: number): number {
  // Only a running task can be probed, and its start is an event.
  const isProbing = steps.some((step) => {
    const service = step.routeCheck && step.begunAt && serviceOfStep(view, step);
    return service && runningTasks(view, service).length > 0;
  });
  return isProbing ? nowMs + pollIntervalMs.later : Number.POSITIVE_INFINITY;
}

/** Enables the HTTP probe for exactly these services of the release, and disables it for the others. */
export function probeOnly(
  view: StoreView,
  { steps }: Release,
  toProbe: readonly Service[],
): Decision["changes"] {
  const ids = new Set(toProbe.map(({ id }) => id));
  return steps.flatMap((step) => {
    const service = serviceOfStep(view, step);
    const isProbed = ids.has(step.serviceId);
    if (service === undefined || Boolean(service.isProbed) === isProbed) return [];
    return (tx: Transaction) => tx.update("service", { ...service, isProbed });
  });
}

// Records which routes worked before the release. Only one service can serve a route, so its previous owner must be
// probed first.
function probePreviousOwners(
  context: RouteCheckContext,
  newRoutedSteps: readonly ReleaseStep[],
): Decision {
  const { view, release, nowMs } = context;
  const routesTakenOver = release.rollbackTo > 0 ? [] : newRoutedSteps.flatMap(probedNames);
  const previousOwners = release.steps
    .flatMap((step) => serviceOfStep(view, step) ?? [])
    .filter((service) => probedNames(service).some((name) => routesTakenOver.includes(name)))
    .filter((service) => !service.outage && runningTasks(view, service).length > 0);
  const found = previousOwners.map((service) => ({
    service,
    check: updateRouteCheck(context, service, emptyRouteCheck),
  }));
  const mayStillWait = nowMs < timestampMs(release.meta?.createdAt) + probeResultTimeoutMs;
  if (mayStillWait && found.some(({ service, check }) => awaitsProbeResult(service, check)))
    return {
      changes: probeOnly(view, release, previousOwners),
      wakeAtMs: nowMs + pollIntervalMs.beforeSteps,
    };
  const served = found.flatMap(({ service, check }) => servedRoutes(service, check));
  const checkOf = (step: ReleaseStep) => ({
    ...emptyRouteCheck,
    served: probedNames(step).filter((name) => served.includes(name)),
  });
  const checks = new Map(newRoutedSteps.map((step) => [step, checkOf(step)]));
  return { changes: saveChecks(release, checks), alsoDecide: [release.stack] };
}

function saveChecks(
  release: Release,
  checks: ReadonlyMap<ReleaseStep, RouteCheck>,
): Decision["changes"] {
  if (checks.size === 0) return [];
  const steps = release.steps.map((step) => {
    const routeCheck = checks.get(step);
    return routeCheck ? { ...step, routeCheck } : step;
  });
  return [(tx) => tx.update("release", { ...release, steps })];
}

function isNewSite(step: ReleaseStep): boolean {
  return step.action === "STEP_CREATE" && probedNames(step).length > 0;
}
