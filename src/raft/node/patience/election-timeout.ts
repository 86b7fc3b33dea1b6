import type { Delay } from "../../transport/delay-report.ts";

/** Fewer delays of one kind are accidents, and change nothing. */
export const repeatsMin = 3;
/** The election timeout grows to this many times the usual one. */
export const patienceMax = 10;
/** A leader that was away for more election timeouts than this was rightly replaced. */
const outageTimeouts = { starved: patienceMax, disk: patienceMax, link: 5 };

/**
 * Pure: by what factor a member stretches its timeouts. `delaysMs` has a list of recent delays for each kind, and
 * `baseMs` is the usual election timeout.
 */
export function patienceFor(
  baseMs: number,
  delaysMs: readonly (readonly number[])[],
  lostTerms: readonly Delay[],
): number {
  const needless = lostTerms
    .filter(({ cause, delayMs }) => delayMs <= outageTimeouts[cause] * baseMs)
    .map(({ delayMs }) => delayMs);
  const repeated = Math.max(...[...delaysMs, needless].map(longestRepeated)) / baseMs;
  // Short delays get a wide margin, because they announce longer ones.
  const withMargin = Math.min(4 * repeated, repeated + 3);
  const doubled = 2 ** (needless.length - repeatsMin + 1);
  return Math.min(patienceMax, Math.max(1, withMargin, doubled));
}

/**
 * Pure: why a running leader was replaced. `silence` is the longest time in which it heard nobody. That is put down to
 * its link, unless a delay of its own, or else one of another member, explains much of it.
 */
export function causeOfLoss(baseMs: number, silence: Delay, delays: readonly Delay[]): Delay {
  const long = delays
    .filter(({ delayMs }) => delayMs >= Math.max(baseMs / 2, silence.delayMs / 3))
    .sort((a, b) => b.delayMs - a.delayMs);
  return long.find(({ raftId }) => raftId === silence.raftId) ?? long[0] ?? silence;
}

function longestRepeated(delaysMs: readonly number[]): number {
  return [...delaysMs].sort((a, b) => b - a)[repeatsMin - 1] ?? 0;
}
