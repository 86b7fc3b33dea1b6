import type { ProbedVersions } from "../../../gen/skep/ProbedVersions.ts";
import { isWell } from "../../../model/routes/update-probe.ts";
import { patienceMs, type Suspicion } from "./suspicion.ts";
import type { Probe } from "./task-answers.ts";

/** The latest answers to Skep's own GETs in one update. */
export interface ProbeEvidence {
  readonly fresh: readonly Probe[];
  readonly oldRunning: readonly Probe[];
  readonly oldStopped: readonly Probe[];
}

/** Pure: which routes work in each version. One good answer clears the new version for good. */
export function probedVersions(
  known: ProbedVersions | null | undefined,
  routes: readonly string[],
  { fresh, oldRunning, oldStopped }: ProbeEvidence,
): ProbedVersions {
  const works = (route: string, probes: readonly Probe[]): boolean | undefined => {
    const own = probes.filter((probe) => probe.route === route);
    return own.length === 0 ? undefined : own.some(({ status }) => isWell(status));
  };
  const old = oldRunning.length > 0 ? oldRunning : oldStopped;
  return {
    wasDown: old.length > 0 ? !old.some(({ status }) => isWell(status)) : Boolean(known?.wasDown),
    startsSlowly: known?.startsSlowly || fresh.some(({ recoveredAt }) => recoveredAt !== undefined),
    wellOnOld: routes.filter(
      (route) =>
        !works(route, fresh) &&
        (works(route, oldRunning) ?? works(route, oldStopped) ?? known?.wellOnOld.includes(route)),
    ),
    wellOnNew: [...(known?.wellOnNew ?? []), ...routes.filter((route) => works(route, fresh))],
  };
}

/** Pure: the GETs that new tasks fail, and old ones did not. */
export function suspectProbes({ wellOnOld }: ProbedVersions, fresh: readonly Probe[]): Suspicion[] {
  return fresh
    .filter(({ route }) => wellOnOld.includes(route))
    .map(({ route, status }) => ({
      reason: `${status || "nothing"} to Skep's GET of ${route}, which old tasks answered well (--update-probe off, or x-probe: false, turns the GET off)`,
      isProven: true,
      patienceMs: mayBeStarting(status) ? patienceMs.start : patienceMs.errors,
    }));
}

/** Whether a server answers like this while the application behind it starts. */
export function mayBeStarting(status: number): boolean {
  return [0, 502, 503, 504].includes(status);
}
