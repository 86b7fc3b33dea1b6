import type { UsualWaits } from "../../../../gen/skep/UsualWaits.ts";
import { type Suspicion, suspicionGraceMs } from "./suspicion.ts";
import type { WaitSecond } from "./task-traffic.ts";
import { type Counts, errorShareOf, type Second, sumCounts, wilsonBound } from "./verdict.ts";

/** One task's answered and waiting requests, per second. */
export interface Requests {
  readonly answers: readonly Second[];
  readonly waits: readonly WaitSecond[];
}

export interface WaitEvidence {
  /** The new version's tasks. */
  readonly fresh: readonly Requests[];
  /** The old tasks that still run. */
  readonly old: readonly Requests[];
  readonly usual: UsualWaits;
  /** Whether a new task has responded to Skep's HTTP probe. */
  readonly hasAnswered: boolean;
  readonly wasBusy: boolean;
  readonly nowSecond: number;
}

const windowSeconds = { short: 10, long: 30 };
/** The longest expected gap between the reports of a busy proxy. */
const gapSeconds = 4;
/**
 * The unanswered requests needed as proof, if none or only some are answered. `silent` grows by one per extra task, to
 * allow for a long upload.
 */
const requestsMin = { silent: 3, partly: 10 };
/** The required increase in the unanswered share, since clients also disconnect for their own reasons. */
const margin = 0.25;
/** If clients disconnect sooner than this on average, they were not waiting for a response. */
const waitedSecondsMin = 0.5;

/** The baseline: how many requests these tasks normally leave waiting, as long-polling servers do. */
export function usualWaits(tasks: readonly Requests[], nowSecond: number): UsualWaits {
  // Per task, the recent peak of waiting requests, less those answered in the same second.
  let held = 0;
  for (const { answers, waits } of tasks) {
    const answered = new Map(answers.map(({ at, requests }) => [at, requests]));
    const latest = waits.slice(-windowSeconds.short);
    held += Math.max(0, ...latest.map(({ at, waiting }) => waiting - (answered.get(at) ?? 0)));
  }
  const shares = [windowSeconds.short, Number.POSITIVE_INFINITY].map((seconds) =>
    errorShareOf(unansweredOf(tasks, nowSecond, seconds)),
  );
  return { held, unansweredShare: Math.max(...shares) };
}

/** Detects new tasks that answer nothing, or leave significantly more requests unanswered than the old ones. */
export function suspectHanging(evidence: WaitEvidence): Suspicion[] {
  const { fresh, old, usual, hasAnswered, wasBusy, nowSecond } = evidence;
  // In all counts below, `errors` is the number of unanswered requests.
  const oldUnanswered = unansweredOf(old, nowSecond, windowSeconds.long);
  const limit = Math.max(usual.unansweredShare, errorShareOf(oldUnanswered)) + margin;
  // Allow twice the baseline: long-polling clients move to the new tasks, and more may join.
  const excessOf = ({ errors }: Counts): number => errors - 2 * usual.held;
  const isAbove = (counts: Unanswered): boolean =>
    errorShareOf(counts) > limit && counts.waitedSeconds >= waitedSecondsMin * counts.errors;
  const suspicion = ({ errors, requests }: Counts, isProven: boolean): Suspicion[] => [
    {
      reason: `nothing to ${errors} of ${requests} requests`,
      isProven,
      graceMs: suspicionGraceMs.silence,
    },
  ];
  const all = unansweredOf(fresh, nowSecond, Number.POSITIVE_INFINITY);
  if (excessOf(all) <= 0) return [];
  // The new tasks have never answered anything.
  if (!hasAnswered && all.errors === all.requests && isAbove(all)) {
    return suspicion(all, wasBusy || excessOf(all) >= requestsMin.silent + fresh.length - 1);
  }
  // They answer some requests, so the unanswered share must be too high in both windows.
  const recent = unansweredOf(fresh, nowSecond, windowSeconds.long);
  if (!isAbove(recent) || !isAbove(unansweredOf(fresh, nowSecond, windowSeconds.short))) return [];
  const lowestLikelyShare = wilsonBound(recent, -3); // The lower confidence bound, at 3 standard deviations.
  return suspicion(recent, excessOf(recent) >= requestsMin.partly && lowestLikelyShare > limit);
}

/** Here `errors` is the abandoned requests plus the growth in waiting requests. */
interface Unanswered extends Counts {
  readonly waitedSeconds: number;
}

function unansweredOf(tasks: readonly Requests[], nowSecond: number, seconds: number): Unanswered {
  const from = nowSecond - seconds;
  let [answered, abandoned, growth, waitedSeconds] = [0, 0, 0, 0];
  for (const { answers, waits } of tasks) {
    answered += sumCounts(answers.filter(({ at }) => at > from)).requests;
    growth += waitingAt(waits, nowSecond) - waitingAt(waits, from);
    for (const second of waits.filter(({ at }) => at > from)) {
      abandoned += second.abandoned;
      waitedSeconds += second.waiting;
    }
  }
  const errors = abandoned + Math.max(0, growth);
  return { requests: answered + errors, errors, waitedSeconds };
}

// Uses the median, because one second may contain zero or two reports from a proxy.
function waitingAt(waits: readonly WaitSecond[], second: number): number {
  const near = waits.filter(({ at }) => at <= second && at >= second - gapSeconds);
  const sorted = near.map(({ waiting }) => waiting).sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
}
