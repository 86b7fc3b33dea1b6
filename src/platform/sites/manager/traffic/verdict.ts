/** A number of requests, and how many of them got a 5xx response. */
export interface Counts {
  readonly requests: number;
  readonly errors: number;
}

/** A non-empty one-second bucket. */
export interface Second extends Counts {
  readonly at: number;
}

/** The recent responses of a service's tasks during an update. Each series is oldest first. */
export interface Evidence {
  /** The new tasks, by id. */
  readonly fresh: ReadonlyMap<string, readonly Second[]>;
  /** The old tasks, including those that the update has stopped. */
  readonly old: readonly (readonly Second[])[];
  /** The old tasks' stored counts from before the update, for a leader that has not seen them. */
  readonly before: Counts;
  /**
   * Whether to count errors after the last old task's response, when they cannot be distinguished from a general
   * outage.
   */
  readonly countsAfterOld: boolean;
}

export interface Verdict {
  /** The reason for each new task that has failed. */
  readonly failures: ReadonlyMap<string, string>;
  /** Whether the new tasks' error rate is too high, even if not yet statistically significant. */
  readonly isElevated: boolean;
  /** Whether the old tasks have also become much worse, which indicates an outage unrelated to the update. */
  readonly isOutage: boolean;
  /** How many requests the new tasks have answered. */
  readonly requests: number;
}

/** A bucket of the new tasks, with the errors expected at the old tasks' rate. */
interface Compared extends Second {
  readonly expected: number;
}

/** Errors are ignored for this long after a task's first response, while it warms up. */
const warmUpSeconds = 5;
/** The worst seconds are also ignored, because a short burst of errors says little about a version. */
const ignoredWorstSeconds = 2;
const errorsMin = 10;
/** The confidence bound on both error rates, in standard deviations. Wide, because the test is repeated many times. */
const deviations = 3;
/** A lower bar for outages, because the old tasks may have seen only the start of one. */
const outageDeviations = 2;
/** The minimum difference in error rate, regardless of sample size. */
const marginMin = 0.02;
/** Different nodes' reports about the same moment may arrive this far apart. */
const skewSeconds = 2;
const recentSeconds = 3;
/** The minimum sample size for a single old task's error rate. */
const taskRequestsMin = 20;

/** Tests whether the new tasks have a significantly higher error rate than the old ones. */
export function compareErrorRates(evidence: Evidence): Verdict {
  const baseline = new Baseline(evidence);
  const tasks = [...evidence.fresh.values()];
  const warmTasks = tasks.map(afterWarmUp);
  const effectiveTaskCount = effectiveCount(warmTasks);
  const all = baseline.compare(mergeSeconds(tasks));
  const warm = baseline.compare(mergeSeconds(warmTasks));
  const countsAfterOld = evidence.countsAfterOld && !baseline.isFailing;
  const comparable = (seconds: readonly Compared[]): Compared[] =>
    seconds.filter(({ at }) => countsAfterOld || at <= baseline.lastAt);
  const exceedsLimit = (seconds: readonly Compared[]): boolean =>
    errorShareOf(sumCounts(seconds)) > baseline.limit(seconds, effectiveTaskCount);
  const significantlyExceedsLimit = (seconds: readonly Compared[], taskCount: number): boolean => {
    const rest = withoutWorst(comparable(seconds));
    const sum = sumCounts(rest);
    return (
      sum.errors >= errorsMin && wilsonBound(sum, -deviations) > baseline.limit(rest, taskCount)
    );
  };
  // Also test all new tasks together, since each may have too few requests on its own.
  const isVersionBad = significantlyExceedsLimit(warm, effectiveTaskCount);
  const failures = new Map<string, string>();
  for (const [taskId, taskSeconds] of evidence.fresh) {
    const sum = sumCounts(taskSeconds);
    if (sum.errors === 0) continue;
    const seconds = baseline.compare(afterWarmUp(taskSeconds));
    const sharesBlame = isVersionBad && exceedsLimit(comparable(seconds));
    if (!sharesBlame && !significantlyExceedsLimit(seconds, 1)) continue;
    const shares = `${percent(sum)} of ${sum.requests} requests, old tasks for ${percent(baseline.sum)}`;
    failures.set(taskId, `5xx for ${shares}`);
  }
  return {
    failures,
    isElevated: exceedsLimit(all.slice(-recentSeconds)) || exceedsLimit(withoutWorst(warm)),
    isOutage: baseline.isFailing,
    requests: sumCounts(all).requests,
  };
}

export function sumCounts(all: readonly Counts[]): Counts {
  let [requests, errors] = [0, 0];
  for (const counts of all) {
    requests += counts.requests;
    errors += counts.errors;
  }
  return { requests, errors };
}

/** The old tasks' error rates, against which new tasks are compared. */
class Baseline {
  readonly sum: Counts;
  /** The second of the old tasks' last response. */
  readonly lastAt: number;
  /** Whether the old tasks' latest error rate is significantly above their own average. */
  readonly isFailing: boolean;
  readonly #seconds: readonly Second[];
  readonly #worstFirst: readonly Counts[];
  readonly #errorRateCache = new Map<number, number>();

  constructor({ old, before }: Evidence) {
    this.#seconds = mergeSeconds(old);
    this.lastAt = this.#seconds.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    const seen = sumCounts(this.#seconds);
    // A new leader has seen fewer requests than were stored, so it adds the stored ones.
    this.sum = seen.requests < before.requests ? sumCounts([seen, before]) : seen;
    const latest = this.#seconds.slice(-recentSeconds);
    this.isFailing = [...latest, sumCounts(latest)].some(
      (counts) => wilsonBound(counts, -outageDeviations) > errorShareOf(this.sum) + marginMin,
    );
    this.#worstFirst = old
      .map(sumCounts)
      .filter(({ requests }) => requests >= taskRequestsMin)
      .sort((a, b) => errorShareOf(b) - errorShareOf(a));
  }

  /** Adds to each bucket the number of errors that the old tasks' rate at that time would predict. */
  compare(seconds: readonly Second[]): Compared[] {
    return seconds.map(({ at, requests, errors }) => {
      return { at, requests, errors, expected: requests * this.#errorRateAround(at) };
    });
  }

  /**
   * The highest acceptable error rate. N new tasks may be as bad as the N worst old ones, because a broken node or a
   * sticky client affects individual tasks.
   */
  limit(seconds: readonly Compared[], taskCount: number): number {
    const errors = seconds.reduce((total, { expected }) => total + expected, 0);
    const errorRate = Math.max(
      errorShareOf({ requests: sumCounts(seconds).requests, errors }),
      errorShareOf(sumCounts(this.#worstFirst.slice(0, taskCount))),
      wilsonBound(this.sum, deviations),
    );
    // The margin is half the rate, or half the way to 100% if that is less.
    return errorRate + Math.max(marginMin, Math.min(errorRate, 1 - errorRate) / 2);
  }

  /**
   * The worst error rate near `at`, including the closest bucket on each side. Uses the last buckets if none comes
   * later.
   */
  #errorRateAround(at: number): number {
    const known = this.#errorRateCache.get(at);
    if (known !== undefined) return known;
    const seconds = this.#seconds;
    const first = seconds.findLastIndex((second) => second.at <= at - skewSeconds);
    const last = seconds.findIndex((second) => second.at >= at + skewSeconds);
    const around =
      last < 0
        ? seconds.slice(Math.max(0, first + 1 - recentSeconds))
        : seconds.slice(Math.max(0, first), last + 1);
    const errorRate = Math.max(0, ...around.map(errorShareOf));
    this.#errorRateCache.set(at, errorRate);
    return errorRate;
  }
}

/** The seconds of several tasks as one series. */
export function mergeSeconds(tasks: readonly (readonly Second[])[]): Second[] {
  const byTime = new Map<number, { at: number; requests: number; errors: number }>();
  for (const seconds of tasks) {
    for (const { at, requests, errors } of seconds) {
      const sum = byTime.get(at) ?? { at, requests: 0, errors: 0 };
      sum.requests += requests;
      sum.errors += errors;
      byTime.set(at, sum);
    }
  }
  return [...byTime.values()].sort((a, b) => a.at - b.at);
}

/**
 * The effective number of tasks: total requests divided by those of the busiest task. Newly started tasks add little.
 */
function effectiveCount(tasks: readonly (readonly Second[])[]): number {
  const requests = tasks.map((seconds) => sumCounts(seconds).requests);
  const busiest = requests.reduce((a, b) => Math.max(a, b), 1);
  return Math.max(1, Math.floor(requests.reduce((a, b) => a + b, 0) / busiest));
}

function afterWarmUp(seconds: readonly Second[]): Second[] {
  const fromAt = (seconds[0]?.at ?? 0) + warmUpSeconds;
  return seconds.filter(({ at }) => at >= fromAt);
}

function withoutWorst(seconds: readonly Compared[]): Compared[] {
  return seconds
    .toSorted((a, b) => b.errors - b.expected - (a.errors - a.expected))
    .slice(ignoredWorstSeconds);
}

/**
 * A bound of the Wilson score interval for the error rate: upper for positive `z`, lower for negative. 1 or 0 without
 * requests.
 */
export function wilsonBound({ requests, errors }: Counts, z: number): number {
  const variance = requests === 0 ? 0 : (errors * (requests - errors)) / requests;
  return (errors + z ** 2 / 2 + z * Math.sqrt(variance + z ** 2 / 4)) / (requests + z ** 2);
}

export function errorShareOf({ requests, errors }: Counts): number {
  return requests === 0 ? 0 : errors / requests;
}

function percent(counts: Counts): string {
  return `${Number((100 * errorShareOf(counts)).toFixed(errorShareOf(counts) < 0.1 ? 1 : 0))}%`;
}
