import type { UsualWaits } from "../../../gen/skep/UsualWaits.ts";
import { patienceMs, type Suspicion } from "./suspicion.ts";
import type { WaitSecond } from "./task-answers.ts";
import { bound, type Counts, type Second, shareOf, sumOf } from "./verdict.ts";

/** What has become of the requests of one task. */
export interface Requests {
  readonly answers: readonly Second[];
  readonly waits: readonly WaitSecond[];
}

export interface WaitEvidence {
  readonly fresh: readonly Requests[];
  /** The old tasks that still run. */
  readonly old: readonly Requests[];
  readonly usual: UsualWaits;
  /** Whether a new task has answered Skep's own GET. */
  readonly hasAnswered: boolean;
  readonly wasBusy: boolean;
  readonly nowSecond: number;
}

const windowSeconds = { short: 10, long: 30 };
/** A proxy under load may leave so many seconds between its reports. */
const gapSeconds = 4;
/** Each further task may have one more, such as a long upload. */
const requestsMin = { silent: 3, partly: 10 };
/** Clients also leave for reasons of their own, so the share of unanswered requests must have risen by this much. */
const margin = 0.25;
/** Clients that leave sooner on average have not waited for an answer. */
const waitedSecondsMin = 0.5;

/** Pure: how far it is usual for these tasks to let requests wait, as servers of long polls do. */
export function usualWaits(tasks: readonly Requests[], nowSecond: number): UsualWaits {
  let held = 0;
  for (const { answers, waits } of tasks) {
    const answered = new Map(answers.map(({ at, requests }) => [at, requests]));
    const latest = waits.slice(-windowSeconds.short);
    held += Math.max(0, ...latest.map(({ at, waiting }) => waiting - (answered.get(at) ?? 0)));
  }
  const shares = [windowSeconds.short, Number.POSITIVE_INFINITY].map((seconds) =>
    shareOf(unansweredOf(tasks, nowSecond, seconds)),
  );
  return { held, unansweredShare: Math.max(...shares) };
}

/** Pure: whether the new tasks answer nothing at all, or leave clearly more requests unanswered than the old ones. */
export function suspectHanging(evidence: WaitEvidence): Suspicion[] {
  const { fresh, old, usual, hasAnswered, wasBusy, nowSecond } = evidence;
  const beside = unansweredOf(old, nowSecond, windowSeconds.long);
  const limit = Math.max(usual.unansweredShare, shareOf(beside)) + margin;
  // The clients of long polls move to the new tasks, and more may join them.
  const excessOf = ({ errors }: Counts): number => errors - 2 * usual.held;
  const isAbove = (counts: Unanswered): boolean =>
    shareOf(counts) > limit && counts.waitedSeconds >= waitedSecondsMin * counts.errors;
  const suspicion = ({ errors, requests }: Counts, isProven: boolean): Suspicion[] => [
    {
      reason: `nothing to ${errors} of ${requests} requests`,
      isProven,
      patienceMs: patienceMs.silence,
    },
  ];
  const all = unansweredOf(fresh, nowSecond, Number.POSITIVE_INFINITY);
  if (excessOf(all) <= 0) return [];
  if (!hasAnswered && all.errors === all.requests && isAbove(all)) {
    return suspicion(all, wasBusy || excessOf(all) >= requestsMin.silent + fresh.length - 1);
  }
  const recent = unansweredOf(fresh, nowSecond, windowSeconds.long);
  if (!isAbove(recent) || !isAbove(unansweredOf(fresh, nowSecond, windowSeconds.short))) return [];
  return suspicion(recent, excessOf(recent) >= requestsMin.partly && bound(recent, -3) > limit);
}

/** Its `errors` are the requests whose clients have given up, and the growth of the number of waiting ones. */
interface Unanswered extends Counts {
  readonly waitedSeconds: number;
}

function unansweredOf(tasks: readonly Requests[], nowSecond: number, seconds: number): Unanswered {
  const from = nowSecond - seconds;
  let [answered, abandoned, growth, waitedSeconds] = [0, 0, 0, 0];
  for (const { answers, waits } of tasks) {
    answered += sumOf(answers.filter(({ at }) => at > from)).requests;
    growth += waitingAt(waits, nowSecond) - waitingAt(waits, from);
    for (const second of waits.filter(({ at }) => at > from)) {
      abandoned += second.abandoned;
      waitedSeconds += second.waiting;
    }
  }
  const errors = abandoned + Math.max(0, growth);
  return { requests: answered + errors, errors, waitedSeconds };
}

// A second may lack the report of a proxy or have two, so this takes the median.
function waitingAt(waits: readonly WaitSecond[], second: number): number {
  const near = waits.filter(({ at }) => at <= second && at >= second - gapSeconds);
  return near.map(({ waiting }) => waiting).sort((a, b) => a - b)[(near.length - 1) >> 1] ?? 0;
}
