import type { Observation } from "./observations.ts";

export interface Outcomes {
  readonly requests: number;
  readonly failures: number;
}

export const noOutcomes: Outcomes = { requests: 0, failures: 0 };

/** Fewer failures prove nothing. */
export const failuresMin = 5;
/** The window is one of requests and not of time, so it works at any rate. */
const windowRequests = 50;
/** An outlier's failure rate is this many times that of the others, and higher by the margin. */
const factor = 2.5;
const margin = 0.2;
/** Each proxy repeats the test every second, so chance must be ruled out by many standard deviations. */
const deviations = 5;

/**
 * Pure: the outcomes that can be compared between servers. Failures are first put down to sticky sessions, whose
 * requests differ from server to server. Waiting requests count only where they pile up, unlike long polls.
 */
export function comparableOutcomes(observed: Observation, leastWaiting: number): Outcomes {
  const { attempts, balanced, failed, waiting, newlyWaiting } = observed;
  const stalled = waiting > factor * leastWaiting ? newlyWaiting : 0;
  const sticky = Math.max(0, attempts - balanced);
  return {
    requests: balanced,
    failures: Math.min(balanced, Math.max(0, failed + stalled - sticky)),
  };
}

/** Pure: adds the latest outcomes, and scales the earlier ones down to what is left of the window. */
export function slideWindow(window: Outcomes, latest: Outcomes): Outcomes {
  const requests = Math.min(window.requests, Math.max(0, windowRequests - latest.requests));
  return sumOutcomes([{ requests, failures: requests * failureRate(window) }, latest]);
}

/** Pure: whether a server fails clearly more often than the others together, by a two-proportion z-test. */
export function isOutlier(own: Outcomes, others: Outcomes): boolean {
  const [rate, usual] = [failureRate(own), failureRate(others)];
  if (own.failures < failuresMin || rate < Math.max(factor * usual, usual + margin)) return false;
  const pooled = failureRate(sumOutcomes([own, others]));
  const variance = pooled * (1 - pooled) * (1 / own.requests + 1 / others.requests);
  return rate - usual >= deviations * Math.sqrt(variance);
}

export function sumOutcomes(list: readonly Outcomes[]): Outcomes {
  return {
    requests: list.reduce((sum, { requests }) => sum + requests, 0),
    failures: list.reduce((sum, { failures }) => sum + failures, 0),
  };
}

export function failureRate({ requests, failures }: Outcomes): number {
  return requests > 0 ? failures / requests : 0;
}
