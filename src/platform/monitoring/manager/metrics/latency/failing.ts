import type { RouteOutcomes } from "../../../../../gen/skep/RouteOutcomes.ts";
import { addOutcomes, noOutcomes } from "../../../../sites/model/route-outcomes.ts";

/** The default error rate threshold, for routes without the `errors` option. */
export const defaultErrorsPercent = 5;

type Counts = Pick<RouteOutcomes, "good" | "failed">;

/**
 * The state of a route's error rate detector. A step is one sampling interval, and is bad if it exceeds the threshold.
 */
export interface ErrorRateState {
  /** The error rate if the route is failing, 0 if it is healthy, or undefined while there is too little data. */
  readonly percent: number | undefined;
  /** The time since the route was last declared healthy. */
  readonly ms: number;
  /** The steps in the window, starting from the first bad one. */
  readonly steps: readonly (RouteOutcomes & { readonly atMs: number })[];
  /** The totals since the last bad step. */
  readonly stable: Counts & { readonly ms: number };
}

export const initialErrorRateState: ErrorRateState = {
  percent: undefined,
  ms: 0,
  steps: [],
  stable: { ms: 0, good: 0, failed: 0 },
};

const windowMs = 600_000;
/** The worst minute of steps is ignored, so that a restart or failover does not raise a problem. */
const ignoredWorstSteps = 6;
const failedMin = 10;
/** The errors of this many top clients are ignored, since they may be a stale browser tab or a scanner. */
const outlierClientsMax = 2;
/** The maximum number of distinct clients tracked in the window. */
const clientsMax = 200;
const stableMs = 60_000;
/** Error rates, as fractions of the threshold. `widespread` must be exceeded even without the outlier clients. */
const boundShares = { widespread: 0.25, recovered: 0.5, near: 0.8 };

/** Advances the detector by one step of length `stepMs`. */
export function nextErrorRateState(
  before: ErrorRateState,
  step: RouteOutcomes,
  boundPercent: number,
  stepMs: number,
): ErrorRateState {
  const bound = boundPercent / 100;
  const isBad = (outcomes: RouteOutcomes) => errorRateOf(outcomes) > bound;
  const ms = before.ms + stepMs;
  const added = before.steps.length > 0 || isBad(step) ? [{ ...step, atMs: before.ms }] : [];
  const steps = [...before.steps, ...added].filter(({ atMs }) => ms - atMs <= windowMs);
  const stable = isBad(step)
    ? initialErrorRateState.stable
    : {
        ms: before.stable.ms + stepMs,
        ...sumOf([before.stable, step]),
      };
  const sum = steps.reduce<RouteOutcomes>(
    (all, outcomes) => addOutcomes(all, outcomes, clientsMax),
    noOutcomes(),
  );
  const filteredSteps = withoutOutlierClients(steps, sum);
  const isWidespread = (counts: readonly Counts[]) =>
    errorRateOf(sumOf(counts)) > bound * boundShares.widespread;

  const hasRecovered = provesRecovery(stable, errorRateOf(sum), bound);
  // Even without proof of a recovery, a route is healthy if a whole window has stayed clearly below the threshold.
  const isNearBound = isWidespread(filteredSteps) && errorRateOf(sum) > bound * boundShares.near;
  const wasHealthy = before.percent === 0;
  const hasFaded = !wasHealthy && ms >= windowMs && !isNearBound;
  if (hasRecovered || hasFaded) return { ...initialErrorRateState, percent: 0 };

  const worstFirst = filteredSteps.toSorted((a, b) => b.failed - a.failed);
  const isSustained = isWidespread(worstFirst.slice(ignoredWorstSteps));
  if (isBad(step) && isSustained && isSignificant(sum, bound))
    return { percent: 100 * errorRateOf(sum), ms, steps, stable };

  // The verdict stands. The steps are only retained while the route is failing, or is on course to fail.
  const wasFailing = Boolean(before.percent);
  return { percent: before.percent, ms, steps: wasFailing || isBad(sum) ? steps : [], stable };
}

function provesRecovery(
  stable: ErrorRateState["stable"],
  windowErrorRate: number,
  bound: number,
): boolean {
  // Require enough successes that 3 would have failed at the threshold, or 8 at the rate seen during the fault.
  const hasEnoughRequests = stable.good >= Math.min(3 / bound, 8 / windowErrorRate);
  return (
    stable.ms >= stableMs &&
    hasEnoughRequests &&
    errorRateOf(stable) <= bound * boundShares.recovered
  );
}

function errorRateOf({ good, failed }: Counts): number {
  return failed / Math.max(1, good + failed);
}

function sumOf(all: readonly Counts[]): Counts {
  return all.reduce(
    (sum, { good, failed }) => ({ good: sum.good + good, failed: sum.failed + failed }),
    { good: 0, failed: 0 },
  );
}

function withoutOutlierClients(steps: readonly RouteOutcomes[], sum: RouteOutcomes): Counts[] {
  const outliers = Object.entries(sum.byClient)
    .sort(([, a], [, b]) => b - a)
    .slice(0, outlierClientsMax);
  return steps.map(({ good, failed, byClient }) => ({
    good,
    failed: outliers.reduce((rest, [client]) => rest - (byClient[client] ?? 0), failed),
  }));
}

/** Whether the failures are two standard deviations above what the bound allows. */
function isSignificant({ good, failed }: RouteOutcomes, bound: number): boolean {
  const allowed = bound * (good + failed);
  return failed >= Math.max(failedMin, allowed + 2 * Math.sqrt(allowed * (1 - bound)));
}
