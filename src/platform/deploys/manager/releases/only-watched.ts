import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { StepProgress } from "../../../../gen/skep/StepProgress.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { updateReasonOf } from "../../../../model/reasons.ts";
import { isHealthyProbeStatus } from "../../../../model/routes/update-probe.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { awaitsProbeResult } from "../../../sites/manager/traffic/evaluate-routes.ts";
import { runsOnce, serviceOfStep } from "./evaluate-step.ts";

/** Whether all tasks of an unfinished step are healthy and its routes answer, so that only its monitor period is left. */
export function isOnlyWatched(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  { state, readyTasks, wantedTasks }: StepProgress,
): boolean {
  const service = serviceOfStep(view, step);
  if (state !== "working" || readyTasks < wantedTasks || service === undefined) return false;
  // The detail says what holds the update up, such as a route that fails on its new tasks.
  if (isUpdating(service) && updateReasonOf(service)?.detail) return false;
  if (step.routeCheck && !release.ignoresTraffic && !routesAnswer(service, step.routeCheck))
    return false;
  return !runsOnce(release.steps, step);
}

// A task with a health check is not probed, so it has no answers.
function routesAnswer(service: Service, check: RouteCheck): boolean {
  if (check.failsVisitors || awaitsProbeResult(service, check)) return false;
  return check.answers.every(({ status }) => isHealthyProbeStatus(status));
}
