/** Requests, and how many of them got an answer of 5xx. */
export interface Counts {
  readonly requests: number;
  readonly errors: number;
}

/** The answers of one second in which there were any. */
export interface Second extends Counts {
  readonly at: number;
}

/** The recent answers of a service's tasks, each with its oldest second first. */
export interface Evidence {
  /** The new tasks, by id. */
  readonly fresh: ReadonlyMap<string, readonly Second[]>;
  /** The old tasks, including those that the update has stopped. */
  readonly old: readonly (readonly Second[])[];
  /** The old tasks' answers before the update, for a leader that has not seen them. */
  readonly before: Counts;
  /** Whether errors count also after the last answer of an old task, when nothing can tell them from an outage. */
  readonly countsAfterOld: boolean;
}

export interface Verdict {
  /** The reason for each new task that has failed. */
  readonly failures: ReadonlyMap<string, string>;
  /** Whether the new tasks have too many errors, even if that proves nothing yet. */
  readonly isDoubtful: boolean;
  /** Whether the latest answers of the old tasks are far worse than their earlier ones. */
  readonly isOutage: boolean;
  /** How many requests the new tasks have answered. */
  readonly requests: number;
}

/** A second of new tasks, with the errors that old ones would have had. */
interface Compared extends Second {
  readonly expected: number;
}

/** A good task may fail for so long from its first answer, while it warms up. */
const warmUpSeconds = 5;
/** So many more are not counted, the worst ones, because a burst of errors says little about a version. */
const forgivenSeconds = 2;
const errorsMin = 10;
/** In standard deviations. Both shares get this benefit of the doubt, because the verdict is asked for very often. */
const deviations = 3;
/** An outage is assumed more readily, because only its first moment may have reached the old tasks. */
const outageDeviations = 2;
/** A share that is higher by less than this is not clearly higher, however many requests show it. */
const marginMin = 0.02;
/** The reports of different nodes about the same moment arrive up to so many seconds apart. */
const skewSeconds = 2;
const recentSeconds = 3;
/** The share of a single old task means nothing below so many requests. */
const taskRequestsMin = 20;

/** Pure: whether new tasks answer with clearly more errors than old ones. */
export function judgeTraffic(evidence: Evidence): Verdict {
  const old = new OldTasks(evidence);
  const tasks = [...evidence.fresh.values()];
  const warmTasks = tasks.map(afterWarmUp);
  const weightInTasks = effectiveCount(warmTasks);
  const all = old.compare(merged(tasks));
  const warm = old.compare(merged(warmTasks));
  const countsAfterOld = evidence.countsAfterOld && !old.isFailing;
  const judged = (seconds: readonly Compared[]): Compared[] =>
    seconds.filter(({ at }) => countsAfterOld || at <= old.lastAt);
  const isAbove = (seconds: readonly Compared[]): boolean =>
    shareOf(sumOf(seconds)) > old.limit(seconds, weightInTasks);
  const isProven = (seconds: readonly Compared[], taskCount: number): boolean => {
    const rest = withoutWorst(judged(seconds));
    const sum = sumOf(rest);
    return sum.errors >= errorsMin && bound(sum, -deviations) > old.limit(rest, taskCount);
  };
  // Each of many tasks may have too few requests of its own.
  const isVersionBad = isProven(warm, weightInTasks);
  const failures = new Map<string, string>();
  for (const [taskId, own] of evidence.fresh) {
    const sum = sumOf(own);
    if (sum.errors === 0) continue;
    const seconds = old.compare(afterWarmUp(own));
    if (!(isVersionBad && isAbove(judged(seconds))) && !isProven(seconds, 1)) continue;
    const shares = `${percent(sum)} of ${sum.requests} requests, old tasks for ${percent(old.sum)}`;
    failures.set(taskId, `5xx for ${shares}`);
  }
  return {
    failures,
    isDoubtful: isAbove(all.slice(-recentSeconds)) || isAbove(withoutWorst(warm)),
    isOutage: old.isFailing,
    requests: sumOf(all).requests,
  };
}

export function sumOf(all: readonly Counts[]): Counts {
  let [requests, errors] = [0, 0];
  for (const counts of all) {
    requests += counts.requests;
    errors += counts.errors;
  }
  return { requests, errors };
}

/** What new tasks are measured against. */
class OldTasks {
  readonly sum: Counts;
  readonly lastAt: number;
  readonly isFailing: boolean;
  readonly #seconds: readonly Second[];
  readonly #worstFirst: readonly Counts[];
  readonly #shares = new Map<number, number>();

  constructor({ old, before }: Evidence) {
    this.#seconds = merged(old);
    this.lastAt = this.#seconds.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    const seen = sumOf(this.#seconds);
    this.sum = seen.requests < before.requests ? sumOf([seen, before]) : seen;
    const latest = this.#seconds.slice(-recentSeconds);
    this.isFailing = [...latest, sumOf(latest)].some(
      (counts) => bound(counts, -outageDeviations) > shareOf(this.sum) + marginMin,
    );
    this.#worstFirst = old
      .map(sumOf)
      .filter(({ requests }) => requests >= taskRequestsMin)
      .sort((a, b) => shareOf(b) - shareOf(a));
  }

  compare(seconds: readonly Second[]): Compared[] {
    return seconds.map(({ at, requests, errors }) => {
      return { at, requests, errors, expected: requests * this.#shareAround(at) };
    });
  }

  /**
   * The highest share of errors that is not clearly above that of the old tasks. A number of new tasks may be as bad as
   * that many of the worst old ones, because a broken node or a sticky client hits single tasks.
   */
  limit(seconds: readonly Compared[], taskCount: number): number {
    const errors = seconds.reduce((total, { expected }) => total + expected, 0);
    const share = Math.max(
      shareOf({ requests: sumOf(seconds).requests, errors }),
      shareOf(sumOf(this.#worstFirst.slice(0, taskCount))),
      bound(this.sum, deviations),
    );
    return share + Math.max(marginMin, Math.min(share, 1 - share) / 2);
  }

  /** The worst of the seconds around `at`, and of the nearest ones before and after them, or else of the last ones. */
  #shareAround(at: number): number {
    const known = this.#shares.get(at);
    if (known !== undefined) return known;
    const seconds = this.#seconds;
    const first = seconds.findLastIndex((second) => second.at <= at - skewSeconds);
    const last = seconds.findIndex((second) => second.at >= at + skewSeconds);
    const around =
      last < 0
        ? seconds.slice(Math.max(0, first + 1 - recentSeconds))
        : seconds.slice(Math.max(0, first), last + 1);
    const share = Math.max(0, ...around.map(shareOf));
    this.#shares.set(at, share);
    return share;
  }
}

/** The seconds of several tasks as one series. */
export function merged(tasks: readonly (readonly Second[])[]): Second[] {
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

/** How many times the requests of the busiest task fit into those of all. Tasks that have only just begun add little. */
function effectiveCount(tasks: readonly (readonly Second[])[]): number {
  const requests = tasks.map((seconds) => sumOf(seconds).requests);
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
    .slice(forgivenSeconds);
}

/** An end of Wilson's interval for the true share: the upper one for a positive `z`. Without requests it is 0 or 1. */
export function bound({ requests, errors }: Counts, z: number): number {
  const variance = requests === 0 ? 0 : (errors * (requests - errors)) / requests;
  return (errors + z ** 2 / 2 + z * Math.sqrt(variance + z ** 2 / 4)) / (requests + z ** 2);
}

export function shareOf({ requests, errors }: Counts): number {
  return requests === 0 ? 0 : errors / requests;
}

function percent(counts: Counts): string {
  return `${Number((100 * shareOf(counts)).toFixed(shareOf(counts) < 0.1 ? 1 : 0))}%`;
}
