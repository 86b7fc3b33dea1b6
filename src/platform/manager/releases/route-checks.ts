import { isDeepStrictEqual } from "node:util";
import { routeName } from "../../../api/syntax/routes/route-text.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { observedState, shouldRun } from "../../../manager/orchestrator/task-facts.ts";
import { isWell, routesToProbe } from "../../../model/routes/update-probe.ts";
import { timestampMs } from "../../../model/time.ts";
import type { Decision } from "../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { countedAnswers } from "../traffic/counted-answers.ts";
import { answerMs, awaitsAnswer } from "../traffic/judge-routes.ts";
import type { TaskAnswers } from "../traffic/task-answers.ts";
import { serviceOf } from "./judge-step.ts";

/** The answers are not in the store, and so cause no events. */
const lookEveryMs = { beforeSteps: 50, later: 500 };
/** So many good answers to visitors outweigh Skep's GET, and so many errors without a good one stand in for it. */
const visitors = { good: 10, errors: 5 };
const blank: RouteCheck = { served: [], answers: [], failsVisitors: false };

export type RouteAnswers = Pick<TaskAnswers, "probesOf" | "secondsOf" | "visitorsOf">;

interface Look {
  readonly view: StoreView;
  readonly release: Release;
  readonly answers: RouteAnswers;
  readonly nowMs: number;
}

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
    const well = check.answers.filter(({ status }) => isWell(status));
    if (well.length < namesOf(step).length) asked.push(service);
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
  const taken = release.rollbackTo > 0 ? [] : sites.flatMap(namesOf);
  const former = release.steps
    .flatMap((step) => serviceOf(view, step) ?? [])
    .filter((service) => namesOf(service).some((name) => taken.includes(name)))
    .filter((service) => !service.outage && runningTasks(view, service).length > 0);
  const found = former.map((service) => ({ service, check: withAnswers(look, service, blank) }));
  const isEarly = nowMs < timestampMs(release.meta?.createdAt) + answerMs;
  if (isEarly && found.some(({ service, check }) => awaitsAnswer(service, check)))
    return { changes: probeOnly(view, release, former), wakeAtMs: nowMs + lookEveryMs.beforeSteps };
  // Tasks that got no GET have passed their health check.
  const served = found.flatMap(({ service, check: { answers, failsVisitors } }) =>
    namesOf(service).filter(
      (name) =>
        !failsVisitors && answers.every(({ route, status }) => route !== name || isWell(status)),
    ),
  );
  const checkOf = (step: ReleaseStep) => ({
    ...blank,
    served: namesOf(step).filter((name) => served.includes(name)),
  });
  const checks = new Map(sites.map((step) => [step, checkOf(step)]));
  return { changes: record(release, checks), alsoDecide: [release.stack] };
}

// One good answer clears a route for good.
function withAnswers(look: Look, service: Service, known: RouteCheck): RouteCheck {
  const tasks = runningTasks(look.view, service);
  const ageMaxMs = look.nowMs - timestampMs(look.release.meta?.createdAt);
  const heard = tasks
    .flatMap(({ id }) => look.answers.probesOf(id, ageMaxMs))
    .filter(({ isChecked }) => !isChecked);
  const counted = countedAnswers(look.answers, tasks, [], ageMaxMs);
  const seconds = tasks.flatMap(({ id }) => counted.secondsOf(id));
  const errors = seconds.reduce((sum, second) => sum + second.errors, 0);
  const good = seconds.reduce((sum, second) => sum + second.requests, 0) - errors;
  // The counts of a former service may be days old.
  const servesVisitors = known !== blank && good >= Math.max(visitors.good, errors);
  const answers = namesOf(service).flatMap((route) => {
    if (servesVisitors) return { route, status: 200 };
    const own = [...heard, ...known.answers].filter((answer) => answer.route === route);
    const best = own.find(({ status }) => isWell(status)) ?? own[0];
    return best === undefined ? [] : { route, status: best.status };
  });
  const failsVisitors =
    answers.length === 0 &&
    good === 0 &&
    ((known.failsVisitors && !counted.hasNewStrays) || errors >= visitors.errors);
  return { served: known.served, answers, failsVisitors };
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
  return step.action === "STEP_CREATE" && namesOf(step).length > 0;
}

function namesOf({ spec }: Pick<Service, "spec">): string[] {
  return routesToProbe(spec).map(routeName);
}

function runningTasks(view: StoreView, { id }: Service) {
  return view
    .tasksOfService(id)
    .filter((task) => shouldRun(task) && observedState(task) === "RUNNING");
}
