import type { RouteCheck } from "../../../../gen/skep/RouteCheck.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { isHealthyProbeStatus, routesToProbe } from "../../../../model/routes/update-probe.ts";
import { deployOverride } from "./evaluate-update.ts";
import { mayBeStarting } from "./probes.ts";
import { suspicionGraceMs } from "./suspicion.ts";

/**
 * A node reports its HTTP probe within a second. It does not probe if the image has a health check, which the leader
 * cannot know.
 */
export const probeResultTimeoutMs = 1_500;

/** A reason to delay a deploy step. If it persists until `untilMs` and `isFault` is set, the deploy fails. */
export interface RouteSuspicion {
  readonly isFault: boolean;
  readonly untilMs: number;
  readonly note: string;
}

/** Whether a result of Skep's HTTP probe may still arrive. */
export function awaitsProbeResult({ spec }: Service, { answers }: RouteCheck): boolean {
  const [test = "NONE"] = spec?.task?.container?.healthcheck?.test ?? [];
  return test === "NONE" && answers.length < routesToProbe(spec).length;
}

export interface StartTimes {
  /** When this service became ready. `allUpAtMs` is when all services of the deploy did. */
  readonly upAtMs: number;
  readonly allUpAtMs: number;
  /** The end of the grace period for the service's first start. */
  readonly crashGraceUntilMs: number;
}

/** Checks whether a new, ready service fails on routes that worked before the deploy. */
export function suspectRoutes(
  service: Service,
  check: RouteCheck,
  times: StartTimes,
): RouteSuspicion | undefined {
  const {
    served: previouslyWorkingRoutes,
    answers: probeResults,
    failsVisitors: failsAllClients,
  } = check;
  const failedProbe = probeResults.find(
    ({ route, status }) => previouslyWorkingRoutes.includes(route) && !isHealthyProbeStatus(status),
  );
  const hasRegressed =
    failedProbe !== undefined || (failsAllClients && previouslyWorkingRoutes.length > 0);
  if (!hasRegressed) {
    if (!awaitsProbeResult(service, check)) return undefined;
    const untilMs = times.upAtMs + probeResultTimeoutMs;
    return { isFault: false, untilMs, note: "waiting for its answer to Skep's GET" };
  }
  const graceMs =
    failedProbe && mayBeStarting(failedProbe.status)
      ? suspicionGraceMs.start
      : suspicionGraceMs.errors;
  const untilMs = Math.max(times.allUpAtMs + graceMs, times.crashGraceUntilMs);
  const symptom = failedProbe
    ? `${failedProbe.status || "nothing"} to Skep's GET of ${failedProbe.route}`
    : `5xx to all visitors of ${previouslyWorkingRoutes[0]}`;
  const note = `it answers ${symptom}, which was served well before (x-probe: false skips this check); ${deployOverride}`;
  return { isFault: true, untilMs, note };
}
