import { backoffMs } from "../../../../base/async/backoff.ts";
import type { Setback } from "../../../../gen/skep/Setback.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { AcmeFailure } from "../acme-failure.ts";

const minuteMs = 60_000;
/** Let's Encrypt allows five failed validations of a name in an hour. These pauses make four. */
const afterRefusalMs = [0.25, 2, 15, 60, 180, 360].map((minutes) => minutes * minuteMs);
const afterFault = { initialMs: 5_000, maxMs: 15 * minuteMs };
/** The longest limit of Let's Encrypt lasts a week. A longer Retry-After counts as this. */
const retryAfterMsMax = 7 * 24 * 60 * minuteMs;

/** Pure: the setback after one more failure. */
export function nextSetback(
  before: Setback | null | undefined,
  { kind, message, details }: AcmeFailure,
  nowMs: number,
): Setback {
  const since = before?.since ?? toTimestamp(nowMs);
  const earlier = before?.failures ?? 0;
  // The loop paces the checks of a name in its memory, so that a wrong name does not fill the log of Raft.
  if (kind === "name") return { error: message, failures: earlier, since, retryAt: null };
  const pauseMs =
    kind === "refusal"
      ? (afterRefusalMs[earlier] ?? Math.max(...afterRefusalMs))
      : backoffMs(afterFault, earlier + 1);
  const askedMs = Math.min(details.retryAtMs ?? 0, nowMs + retryAfterMsMax);
  const retryAt = toTimestamp(Math.max(nowMs + pauseMs, askedMs));
  return { error: message, failures: earlier + 1, since, retryAt };
}

/** Pure: whether attempts must still wait. */
export function isPaused(setback: Setback | null | undefined, nowMs: number): boolean {
  return timestampMs(setback?.retryAt) > nowMs;
}
