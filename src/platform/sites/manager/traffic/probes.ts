import type { ProbedVersions } from "../../../../gen/skep/ProbedVersions.ts";
import { isHealthyProbeStatus } from "../../../../model/routes/update-probe.ts";
import { type Suspicion, suspicionGraceMs } from "./suspicion.ts";
import type { Probe } from "./task-traffic.ts";

/** The latest results of Skep's HTTP probes during an update. `fresh` are those of the new tasks. */
export interface ProbeEvidence {
  readonly fresh: readonly Probe[];
  readonly oldRunning: readonly Probe[];
  readonly oldStopped: readonly Probe[];
}

/** Determines which routes work on each version. One successful probe permanently clears a route on the new version. */
export function probedVersions(
  stored: ProbedVersions | null | undefined,
  routes: readonly string[],
  { fresh, oldRunning, oldStopped }: ProbeEvidence,
): ProbedVersions {
  // Undefined if the route has not been probed.
  const works = (route: string, probes: readonly Probe[]): boolean | undefined => {
    const routeProbes = probes.filter((probe) => probe.route === route);
    return routeProbes.length === 0
      ? undefined
      : routeProbes.some(({ status }) => isHealthyProbeStatus(status));
  };
  const worksOnOld = (route: string) =>
    works(route, oldRunning) ?? works(route, oldStopped) ?? stored?.wellOnOld.includes(route);
  const old = oldRunning.length > 0 ? oldRunning : oldStopped;
  const allOldProbesFail = !old.some(({ status }) => isHealthyProbeStatus(status));
  return {
    wasDown: old.length > 0 ? allOldProbesFail : Boolean(stored?.wasDown),
    startsSlowly:
      stored?.startsSlowly || fresh.some(({ recoveredAt }) => recoveredAt !== undefined),
    // The routes that so far work only on the old version.
    wellOnOld: routes.filter((route) => !works(route, fresh) && worksOnOld(route)),
    wellOnNew: [...(stored?.wellOnNew ?? []), ...routes.filter((route) => works(route, fresh))],
  };
}

/** Finds probes that fail on the new tasks but succeeded on the old ones. */
export function suspectProbes({ wellOnOld }: ProbedVersions, fresh: readonly Probe[]): Suspicion[] {
  return fresh
    .filter(({ route }) => wellOnOld.includes(route))
    .map(({ route, status }) => ({
      reason: `${status || "nothing"} to Skep's GET of ${route}, which old tasks answered well (--update-probe off, or x-probe: false, turns the GET off)`,
      isProven: true,
      graceMs: mayBeStarting(status) ? suspicionGraceMs.start : suspicionGraceMs.errors,
    }));
}

/** Whether the status is typical of an application that is still starting. 0 means no response. */
export function mayBeStarting(status: number): boolean {
  return [0, 502, 503, 504].includes(status);
}
