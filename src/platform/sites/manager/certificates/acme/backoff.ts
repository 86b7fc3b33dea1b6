import { backoffMs } from "../../../../../base/async/backoff.ts";
import type { Setback } from "../../../../../gen/skep/Setback.ts";
import { timestampMs, toTimestamp } from "../../../../../model/time.ts";
import type { AcmeFailure } from "../acme-failure.ts";

const minuteMs = 60_000;
/** Let's Encrypt allows five failed validations per name per hour. These delays allow at most four. */
const refusalDelaysMs = [0.25, 2, 15, 60, 180, 360].map((minutes) => minutes * minuteMs);
const transientErrorBackoff = { initialMs: 5_000, maxMs: 15 * minuteMs };
/** Caps Retry-After at one week, the longest rate limit window of Let's Encrypt. */
const retryAfterMsMax = 7 * 24 * 60 * minuteMs;

/** Returns the stored backoff state (`Setback`) after one more failure. */
export function nextAcmeBackoff(
  before: Setback | null | undefined,
  { kind, message, details }: AcmeFailure,
  nowMs: number,
): Setback {
  const since = before?.since ?? toTimestamp(nowMs);
  const previousFailures = before?.failures ?? 0;
  // AcmeLoop backs off failed name checks in memory, so that a misconfigured name does not fill the Raft log.
  if (kind === "name") return { error: message, failures: previousFailures, since, retryAt: null };
  const delayMs =
    kind === "refusal"
      ? (refusalDelaysMs[previousFailures] ?? Math.max(...refusalDelaysMs))
      : backoffMs(transientErrorBackoff, previousFailures + 1);
  const requestedRetryAtMs = Math.min(details.retryAtMs ?? 0, nowMs + retryAfterMsMax);
  const retryAt = toTimestamp(Math.max(nowMs + delayMs, requestedRetryAtMs));
  return { error: message, failures: previousFailures + 1, since, retryAt };
}

/** When to retry; 0 for at once. A time beyond the longest backoff was set by a clock that was ahead, and is ignored. */
export function acmeRetryAtMs(backoff: Setback | null | undefined, nowMs: number): number {
  const retryAtMs = timestampMs(backoff?.retryAt);
  return retryAtMs > nowMs + retryAfterMsMax ? 0 : retryAtMs;
}

/** Whether the retry time is still in the future. */
export function isAcmeBackingOff(backoff: Setback | null | undefined, nowMs: number): boolean {
  return acmeRetryAtMs(backoff, nowMs) > nowMs;
}
