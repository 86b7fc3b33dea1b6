import type { RouteOutcomes } from "../../../../../gen/skep/RouteOutcomes.ts";
import { addOutcomes, noOutcomes } from "../../../../../model/routes/route-outcomes.ts";

/** The share of a route's requests that may fail, unless it has the option `errors`. */
export const usualErrorsPercent = 5;

/** What a leader has concluded from the steps so far. */
export interface Failing {
  /** The share of the requests that fail, or 0 if that is no problem. Undefined until it has seen enough for either. */
  readonly percent: number | undefined;
  /** For how long the route has been watched since it was last fine. */
  readonly ms: number;
  /** The recent steps from the first bad one on. */
  readonly steps: readonly (RouteOutcomes & { readonly atMs: number })[];
  /** All that has followed the last bad step. */
  readonly calm: { readonly ms: number; readonly good: number; readonly failed: number };
}

export const unwatched: Failing = {
  percent: undefined,
  ms: 0,
  steps: [],
  calm: { ms: 0, good: 0, failed: 0 },
};

const windowMs = 600_000;
/** So a restart or a failover of less than a minute is no problem. */
const badStepsMin = 7;
const failedMin = 10;
/** The errors of so many clients alone, such as an old tab and a scanner, are no problem. */
const straysMax = 2;
/** So many clients are told apart in the window. */
const clientsMax = 200;
const calmMs = 60_000;

/** Pure: the conclusion after a further step, which has taken `stepMs`. */
export function nextFailing(
  before: Failing,
  step: RouteOutcomes,
  boundPercent: number,
  stepMs: number,
): Failing {
  const bound = boundPercent / 100;
  const isBad = (one: RouteOutcomes) => shareOf(one) > bound;
  const ms = before.ms + stepMs;
  const added = before.steps.length > 0 || isBad(step) ? [{ ...step, atMs: before.ms }] : [];
  const steps = [...before.steps, ...added].filter(({ atMs }) => ms - atMs <= windowMs);
  const calm = isBad(step)
    ? unwatched.calm
    : {
        ms: before.calm.ms + stepMs,
        good: before.calm.good + step.good,
        failed: before.calm.failed + step.failed,
      };
  const sum = steps.reduce<RouteOutcomes>(
    (all, one) => addOutcomes(all, one, clientsMax),
    noOutcomes(),
  );
  const strays = straysOf(sum);
  const hitsOthers = ({ good, failed, byClient }: RouteOutcomes) =>
    shareOf({ good, failed: strays.reduce((rest, one) => rest - (byClient[one] ?? 0), failed) }) >
    bound / 4;
  const isShared = hitsOthers(sum);
  // Among so many requests, several would have failed if nothing had changed.
  const isTelling = calm.good >= Math.min(3 / bound, 8 / shareOf(sum));
  const hasRecovered = calm.ms >= calmMs && isTelling && shareOf(calm) <= bound / 2;
  const hasFaded =
    before.percent !== 0 && ms >= windowMs && !(isShared && shareOf(sum) > 0.8 * bound);
  if (hasRecovered || hasFaded) return { ...unwatched, percent: 0 };
  const lasts = steps.filter((one) => isBad(one) && hitsOthers(one)).length >= badStepsMin;
  if (isBad(step) && lasts && isShared && isBeyondChance(sum, bound))
    return { percent: 100 * shareOf(sum), ms, steps, calm };
  return { percent: before.percent, ms, steps: before.percent || isBad(sum) ? steps : [], calm };
}

function shareOf({ good, failed }: Pick<RouteOutcomes, "good" | "failed">): number {
  return failed / Math.max(1, good + failed);
}

function straysOf({ byClient }: RouteOutcomes): string[] {
  const worstFirst = Object.entries(byClient).sort(([, a], [, b]) => b - a);
  return worstFirst.slice(0, straysMax).map(([client]) => client);
}

/** Whether the failures are two standard deviations above what the bound allows. */
function isBeyondChance({ good, failed }: RouteOutcomes, bound: number): boolean {
  const allowed = bound * (good + failed);
  return failed >= Math.max(failedMin, allowed + 2 * Math.sqrt(allowed * (1 - bound)));
}
