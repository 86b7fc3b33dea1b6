import { type Suspicion, suspicionGraceMs } from "./suspicion.ts";
import { type Counts, errorShareOf, mergeSeconds, type Second, sumCounts } from "./verdict.ts";

const errorsMin = 5;
const shareMin = 0.9;
/** The errors are only conclusive if the old version's chance of as many consecutive errors is below this. */
const chanceMax = 1e-5;

/**
 * Detects a new version that fails nearly all requests, on a site with too little traffic for `compareErrorRates`.
 * `before` has the old tasks' stored counts, for a leader that has not seen them.
 */
export function suspectErrors(
  newTasks: readonly (readonly Second[])[],
  oldTasks: readonly (readonly Second[])[],
  before: Counts,
  mayBeStarting: boolean,
): Suspicion[] {
  const [seconds, oldSeconds] = [mergeSeconds(newTasks), mergeSeconds(oldTasks)];
  const sum = sumCounts(seconds);
  const failsInLatestSecond = (all: readonly Second[]): boolean =>
    errorShareOf(sumCounts(all.slice(-1))) >= 0.5;
  if (
    errorShareOf(sum) < shareMin ||
    !failsInLatestSecond(seconds) ||
    failsInLatestSecond(oldSeconds)
  )
    return [];
  const oldShare = Math.max(errorShareOf(sumCounts(oldSeconds)), errorShareOf(before));
  return [
    {
      reason: `5xx for ${sum.errors} of ${sum.requests} requests`,
      isProven: sum.errors >= errorsMin && oldShare ** sum.errors < chanceMax,
      graceMs: mayBeStarting ? suspicionGraceMs.start : suspicionGraceMs.errors,
    },
  ];
}
