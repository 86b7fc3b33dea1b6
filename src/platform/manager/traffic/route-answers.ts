import { routeName } from "../../../api/syntax/routes/route-text.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { observedState, shouldRun } from "../../../manager/orchestrator/task-facts.ts";
import { isWell, routesToProbe } from "../../../model/routes/update-probe.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { countedAnswers } from "./counted-answers.ts";
import type { TaskAnswers } from "./task-answers.ts";

/** So many good answers to visitors outweigh Skep's GET, and so many errors without a good one stand in for it. */
const visitors = { good: 10, errors: 5 };

export const unchecked: RouteCheck = { served: [], answers: [], failsVisitors: false };

export type RouteAnswers = Pick<TaskAnswers, "probesOf" | "secondsOf" | "visitorsOf">;

/** A release, and what the leader has heard at one moment. */
export interface Look {
  readonly view: StoreView;
  readonly release: Release;
  readonly answers: RouteAnswers;
  readonly nowMs: number;
}

/** Pure: the check after the service's latest answers. One good answer clears a route for good. */
export function withAnswers(look: Look, service: Service, known: RouteCheck): RouteCheck {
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
  const servesVisitors = known !== unchecked && good >= Math.max(visitors.good, errors);
  const answers = probedNames(service).flatMap((route) => {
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

/** Whether all routes have answered well, so that they need no further GET. */
export function isCleared(step: ReleaseStep, { answers }: RouteCheck): boolean {
  return answers.filter(({ status }) => isWell(status)).length >= probedNames(step).length;
}

/** Pure: the routes that a former service serves well. Tasks that got no GET have passed their health check. */
export function servedRoutes(service: Service, { answers, failsVisitors }: RouteCheck): string[] {
  return probedNames(service).filter(
    (name) =>
      !failsVisitors && answers.every(({ route, status }) => route !== name || isWell(status)),
  );
}

/** The names of the routes that get Skep's GET. */
export function probedNames({ spec }: Pick<Service, "spec">): string[] {
  return routesToProbe(spec).map(routeName);
}

export function runningTasks(view: StoreView, { id }: Service) {
  return view
    .tasksOfService(id)
    .filter((task) => shouldRun(task) && observedState(task) === "RUNNING");
}
