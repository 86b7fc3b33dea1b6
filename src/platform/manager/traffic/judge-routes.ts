import type { RouteCheck } from "../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { isWell, routesToProbe } from "../../../model/routes/update-probe.ts";
import { deployOverride } from "./judge-update.ts";
import { mayBeStarting } from "./probes.ts";
import { patienceMs } from "./suspicion.ts";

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

export interface StartTimes {
  /** When the service's tasks became ready, and those of its whole release. */
  readonly upAtMs: number;
  readonly allUpAtMs: number;
  /** Its first start may take until then. */
  readonly patientUntilMs: number;
}

/** Pure: what speaks against the routes of a new service whose tasks are ready. */
export function doubtRoutes(
  service: Service,
  check: RouteCheck,
  times: StartTimes,
): RouteDoubt | undefined {
  const { served, answers, failsVisitors } = check;
  const bad = answers.find(({ route, status }) => served.includes(route) && !isWell(status));
  if (bad === undefined && !(failsVisitors && served.length > 0)) {
    if (!awaitsAnswer(service, check)) return undefined;
    const untilMs = times.upAtMs + answerMs;
    return { isFault: false, untilMs, note: "waiting for its answer to Skep's GET" };
  }
  const patience = bad && mayBeStarting(bad.status) ? patienceMs.start : patienceMs.errors;
  const untilMs = Math.max(times.allUpAtMs + patience, times.patientUntilMs);
  const what = bad
    ? `${bad.status || "nothing"} to Skep's GET of ${bad.route}`
    : `5xx to all visitors of ${served[0]}`;
  const note = `it answers ${what}, which was served well before (x-probe: false skips this check); ${deployOverride}`;
  return { isFault: true, untilMs, note };
}
