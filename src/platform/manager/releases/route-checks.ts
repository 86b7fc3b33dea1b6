import { isDeepStrictEqual } from "node:util";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { timestampMs } from "../../../model/time.ts";
import type { Decision } from "../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { answerMs, awaitsAnswer } from "../traffic/judge-routes.ts";
import {
  isCleared,
  type Look,
  probedNames,
  runningTasks,
  servedRoutes,
  unchecked,
  withAnswers,
} from "../traffic/route-answers.ts";
import { serviceOf } from "./judge-step.ts";

/** The answers are not in the store, and so cause no events. */
const lookEveryMs = { beforeSteps: 50, later: 500 };

/** Pure: what must be written or awaited for the routes of new services, before the release makes its next move. */
export function checkRoutes(look: Look): Decision | undefined {
  const { view, release } = look;
  const sites = release.state === "RELEASE_DEPLOYING" ? release.steps.filter(isNewSite) : [];
  if (sites.length === 0) return undefined;
  const hasBegun = release.steps.some(({ begunAt }) => begunAt);
  if (!hasBegun && !sites.some(({ routeCheck }) => routeCheck)) return askFormer(look, sites);
  const checks = new Map<ReleaseStep, RouteCheck>();
  const asked: Service[] = [];
  for (const step of sites) {
    const service = serviceOf(view, step);
    if (service === undefined || !step.routeCheck) continue;
    const check = withAnswers(look, service, step.routeCheck);
    if (!isDeepStrictEqual(check, { ...step.routeCheck })) checks.set(step, check);
    if (!isCleared(step, check)) asked.push(service);
  }
  const changes = [...probeOnly(view, release, asked), ...record(release, checks)];
  return changes.length > 0 ? { changes, alsoDecide: [release.stack] } : undefined;
}

/** When a release that waits must look for answers again. */
export function nextLookMs({ steps }: Release, nowMs: number): number {
  const isAsking = steps.some(({ routeCheck, begunAt }) => routeCheck && begunAt);
  return isAsking ? nowMs + lookEveryMs.later : Number.POSITIVE_INFINITY;
}

/** The changes after which, of the release's services, only these get Skep's GET for it. */
export function probeOnly(
  view: StoreView,
  { steps }: Release,
  asked: readonly Service[],
): Decision["changes"] {
  return steps.flatMap((step) => {
    const service = serviceOf(view, step);
    const isProbed = asked.some(({ id }) => id === step.serviceId);
    if (service === undefined || Boolean(service.isProbed) === isProbed) return [];
    return (tx: Transaction) => tx.update("service", { ...service, isProbed });
  });
}

// Two services cannot have one route, so the former one must be asked before it makes way.
function askFormer(look: Look, sites: readonly ReleaseStep[]): Decision {
  const { view, release, nowMs } = look;
  const taken = release.rollbackTo > 0 ? [] : sites.flatMap(probedNames);
  const former = release.steps
    .flatMap((step) => serviceOf(view, step) ?? [])
    .filter((service) => probedNames(service).some((name) => taken.includes(name)))
    .filter((service) => !service.outage && runningTasks(view, service).length > 0);
  const found = former.map((service) => ({
    service,
    check: withAnswers(look, service, unchecked),
  }));
  const isEarly = nowMs < timestampMs(release.meta?.createdAt) + answerMs;
  if (isEarly && found.some(({ service, check }) => awaitsAnswer(service, check)))
    return { changes: probeOnly(view, release, former), wakeAtMs: nowMs + lookEveryMs.beforeSteps };
  const served = found.flatMap(({ service, check }) => servedRoutes(service, check));
  const checkOf = (step: ReleaseStep) => ({
    ...unchecked,
    served: probedNames(step).filter((name) => served.includes(name)),
  });
  const checks = new Map(sites.map((step) => [step, checkOf(step)]));
  return { changes: record(release, checks), alsoDecide: [release.stack] };
}

function record(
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
