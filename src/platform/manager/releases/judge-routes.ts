import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { RouteCheck } from "../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { isWell, routesToProbe } from "../../../model/routes/update-probe.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { judgeService } from "../standing/judge-service.ts";
import { deployOverride } from "../traffic/judge-update.ts";
import { mayBeStarting } from "../traffic/probes.ts";
import { patienceMs } from "../traffic/suspicion.ts";
import { patientUntilMs } from "./first-start.ts";

/** A node reports on its GET within a second. It sends none if the image has a health check, which only it knows. */
export const answerMs = 1_500;

/** A reason to hold a step. If it is still there at `untilMs`, a fault fails the release. */
export interface RouteDoubt {
  readonly isFault: boolean;
  readonly untilMs: number;
  readonly note: string;
}

/** Whether an answer to Skep's GET may still come. */
export function awaitsAnswer({ spec }: Service, { answers }: RouteCheck): boolean {
  const [test = "NONE"] = spec?.task?.container?.healthcheck?.test ?? [];
  return test === "NONE" && answers.length < routesToProbe(spec).length;
}

/** Pure: what speaks against the routes of a new service whose tasks are ready. */
export function doubtRoutes(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  service: Service,
  nowMs: number,
): RouteDoubt | undefined {
  const check = step.routeCheck;
  if (!check || release.ignoresTraffic) return undefined;
  const { served, answers, failsVisitors } = check;
  const bad = answers.find(({ route, status }) => served.includes(route) && !isWell(status));
  if (bad === undefined && !(failsVisitors && served.length > 0)) {
    if (!awaitsAnswer(service, check)) return undefined;
    const untilMs = judgeService(view, service, nowMs).upAtMs + answerMs;
    return { isFault: false, untilMs, note: "waiting for its answer to Skep's GET" };
  }
  const patience = bad && mayBeStarting(bad.status) ? patienceMs.start : patienceMs.errors;
  const untilMs = Math.max(
    allUpAtMs(view, release, nowMs) + patience,
    patientUntilMs(view, release, step, nowMs),
  );
  const what = bad
    ? `${bad.status || "nothing"} to Skep's GET of ${bad.route}`
    : `5xx to all visitors of ${served[0]}`;
  const note = `it answers ${what}, which was served well before (x-probe: false skips this check); ${deployOverride}`;
  return { isFault: true, untilMs, note };
}

// A site may need any other service of the release, also without `depends_on`.
function allUpAtMs(view: StoreView, { steps }: Release, nowMs: number): number {
  const times = steps.map((step) => {
    if (
      ["STEP_KEEP", "STEP_RECORD", "STEP_REMOVE"].includes(step.action) ||
      scheduleOf(step) ||
      step.damage
    )
      return 0;
    const service = step.begunAt && view.get("service", step.serviceId);
    const standing = service && judgeService(view, service, nowMs);
    return standing && standing.ready >= standing.wanted ? standing.upAtMs : nowMs;
  });
  return Math.max(...times);
}
