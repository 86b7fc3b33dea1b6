import type { Observation } from "./observations.ts";

export interface Outcomes {
  readonly requests: number;
  readonly failures: number;
}

export const noOutcomes: Outcomes = { requests: 0, failures: 0 };

/** The minimum number of failures for a server to count as an outlier. */
export const failuresMin = 5;
/** The window is measured in requests rather than time, so it works at any request rate. */
const windowRequests = 50;
/** An outlier's failure rate is this many times that of the others, and higher by the margin. */
const factor = 2.5;
const margin = 0.2;
/** Each proxy repeats the test every second, so chance must be ruled out by many standard deviations. */
const deviations = 5;

/**
 * The outcomes that are comparable between servers. Failures are attributed to sticky sessions first and excluded,
 * since those requests differ per server. Waiting requests count as failures only if they pile up on one server, which
 * long polls do not.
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

/** Adds the latest outcomes, and scales the earlier ones down to what is left of the window. */
export function slideWindow(window: Outcomes, latest: Outcomes): Outcomes {
  const requests = Math.min(window.requests, Math.max(0, windowRequests - latest.requests));
  return sumOutcomes([{ requests, failures: requests * failureRate(window) }, latest]);
}

/** Whether a server fails clearly more often than the others together, by a two-proportion z-test. */
export function isOutlier(server: Outcomes, others: Outcomes): boolean {
  const [rate, baselineRate] = [failureRate(server), failureRate(others)];
  if (
    server.failures < failuresMin ||
    rate < Math.max(factor * baselineRate, baselineRate + margin)
  )
    return false;
  const pooled = failureRate(sumOutcomes([server, others]));
  const variance = pooled * (1 - pooled) * (1 / server.requests + 1 / others.requests);
  return rate - baselineRate >= deviations * Math.sqrt(variance);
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
