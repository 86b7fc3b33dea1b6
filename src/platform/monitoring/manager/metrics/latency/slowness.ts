/**
 * A route's requests in one sampling interval: answered within its latency threshold, late, or still waiting past it.
 * See `RouteCount`.
 */
export interface Step {
  readonly timely: number;
  readonly late: number;
  readonly overdue: number;
}

/** The state of a route's latency detector. */
export interface Slowness {
  /** Undefined while there is too little data. */
  readonly isSlow: boolean | undefined;
  /** A cumulative sum (CUSUM) of the late requests in excess of the allowed share. */
  readonly excess: number;
  /** The totals since the route last exceeded its threshold. */
  readonly stable: { readonly ms: number; readonly requests: number; readonly late: number };
}

export const stepMs = 10_000;
export const initialSlowness: Slowness = {
  isSlow: undefined,
  excess: 0,
  stable: { ms: 0, requests: 0, late: 0 },
};

/** The threshold applies to the 95th percentile. */
const allowedShare = 0.05;
/** Triggering takes five late requests over at least four steps, so a single stall is ignored. */
const excessMax = 4.5;
const excessPerStepMax = 1.25;
/** If this many requests hang and none is answered in time, they count as late in every step. */
const hangingMin = 3;
/** Any of these ends the problem. The weaker the evidence, the longer it takes. */
const recoveries = [
  { ms: 120_000, requests: 100, share: allowedShare / 2 },
  { ms: 900_000, requests: 5, share: allowedShare / 2 },
  { ms: 900_000, requests: 500, share: allowedShare },
  { ms: 3_600_000, requests: 0, share: allowedShare },
];

/** Advances the detector by one step of length `ms`. */
export function nextSlowness(before: Slowness, step: Step, ms = stepMs): Slowness {
  const hangs = step.timely === 0 && step.overdue >= hangingMin;
  const late = hangs ? Math.max(step.late, step.overdue) : step.late;
  const requests = step.timely + late;
  const change = Math.max(
    -excessPerStepMax,
    Math.min(excessPerStepMax, late - allowedShare * requests),
  );
  const excess = Math.max(0, before.excess + change);
  if (change > 0 && excess >= excessMax)
    return { ...initialSlowness, isSlow: true, excess: excessMax };
  const stable = {
    ms: before.stable.ms + ms,
    requests: before.stable.requests + requests,
    late: before.stable.late + late,
  };
  if (stable.late > allowedShare * stable.requests)
    return { ...before, excess, stable: initialSlowness.stable };
  const hasRecovered = recoveries.some(
    (recovery) =>
      stable.ms >= recovery.ms &&
      stable.requests >= recovery.requests &&
      stable.late <= recovery.share * stable.requests,
  );
  return hasRecovered && change <= 0
    ? { ...initialSlowness, isSlow: false }
    : { ...before, excess, stable };
}
