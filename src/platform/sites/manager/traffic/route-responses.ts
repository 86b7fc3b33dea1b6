import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { observedState, shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { isHealthyProbeStatus, routesToProbe } from "../../../../model/routes/update-probe.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { countedResponses } from "./counted-responses.ts";
import type { TaskTraffic } from "./task-traffic.ts";

/**
 * This many successful client requests override Skep's HTTP probe. This many errors with no success substitute for a
 * missing probe.
 */
const clientThresholds = { good: 10, errors: 5 };

export const emptyRouteCheck: RouteCheck = { served: [], answers: [], failsVisitors: false };

export type RouteResponses = Pick<TaskTraffic, "probesOf" | "secondsOf" | "visitorsOf">;

/** A running deploy, and the traffic and probe results that the leader has received. */
export interface RouteCheckContext {
  readonly view: StoreView;
  readonly release: Release;
  readonly answers: RouteResponses;
  readonly nowMs: number;
}

/** Merges the service's latest responses into its route check. One success permanently clears a route. */
export function updateRouteCheck(
  context: RouteCheckContext,
  service: Service,
  known: RouteCheck,
): RouteCheck {
  const tasks = runningTasks(context.view, service);
  const ageMaxMs = context.nowMs - timestampMs(context.release.meta?.createdAt);
  const probes = tasks
    .flatMap(({ id }) => context.answers.probesOf(id, ageMaxMs))
    .filter(({ isChecked: taskHasHealthCheck }) => !taskHasHealthCheck);
  const counted = countedResponses(context.answers, tasks, [], ageMaxMs);
  const seconds = tasks.flatMap(({ id }) => counted.secondsOf(id));
  const errors = seconds.reduce((sum, second) => sum + second.errors, 0);
  const good = seconds.reduce((sum, second) => sum + second.requests, 0) - errors;
  // Ignore the counts of the route's previous owner (checked with `emptyRouteCheck`), which may be days old.
  const servesClients =
    known !== emptyRouteCheck && good >= Math.max(clientThresholds.good, errors);
  const answers = probedNames(service).flatMap((route) => {
    if (servesClients) return { route, status: 200 };
    const routeResults = [...probes, ...known.answers].filter((answer) => answer.route === route);
    const best = routeResults.find(({ status }) => isHealthyProbeStatus(status)) ?? routeResults[0];
    return best === undefined ? [] : { route, status: best.status };
  });
  // An earlier verdict stands, unless its errors have turned out to come from a few outlier clients.
  const stillFails = known.failsVisitors && !counted.hasNewOutliers;
  const hasNoOtherEvidence = answers.length === 0 && good === 0;
  const failsVisitors = hasNoOtherEvidence && (stillFails || errors >= clientThresholds.errors);
  return { served: known.served, answers, failsVisitors };
}

/** Whether all routes have passed, so that probing can stop. */
export function isCleared(step: ReleaseStep, { answers }: RouteCheck): boolean {
  return (
    answers.filter(({ status }) => isHealthyProbeStatus(status)).length >= probedNames(step).length
  );
}

/**
 * The routes that work on the service that owned them before the deploy. Unprobed tasks have passed their health check.
 */
export function servedRoutes(service: Service, { answers, failsVisitors }: RouteCheck): string[] {
  return probedNames(service).filter(
    (name) =>
      !failsVisitors &&
      answers.every(({ route, status }) => route !== name || isHealthyProbeStatus(status)),
  );
}

/** The names of the routes that are probed. */
export function probedNames({ spec }: Pick<Service, "spec">): string[] {
  return routesToProbe(spec).map(routeName);
}

export function runningTasks(view: StoreView, { id }: Service) {
  return view
    .tasksOfService(id)
    .filter((task) => shouldRun(task) && observedState(task) === "RUNNING");
}
