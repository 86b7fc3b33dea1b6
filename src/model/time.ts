import type { Duration } from "../gen/skep/Duration.ts";
import type { Timestamp } from "../gen/skep/Timestamp.ts";

/** Converts milliseconds since 1970 to a Timestamp. */
export function toTimestamp(ms: number): Timestamp {
  const seconds = Math.floor(ms / 1000);
  return { seconds, nanos: Math.round((ms - seconds * 1000) * 1_000_000) };
}

/** Converts a Timestamp to milliseconds since 1970; 0 when it is not set. */
export function timestampMs(timestamp: Timestamp | null | undefined): number {
  return timestamp ? timestamp.seconds * 1000 + timestamp.nanos / 1_000_000 : 0;
}

/** Converts a Duration to milliseconds. Returns `defaultMs` when it is not set. */
export function durationMs(duration: Duration | null | undefined, defaultMs: number): number {
  return duration ? duration.seconds * 1000 + duration.nanos / 1_000_000 : defaultMs;
}

/** Converts milliseconds to a Duration, whose seconds and nanos have the same sign. */
export function toDuration(ms: number): Duration {
  const seconds = Math.trunc(ms / 1000);
  const nanos = Math.round((ms - seconds * 1000) * 1_000_000);
  // Neither may be -0.
  return { seconds: seconds === 0 ? 0 : seconds, nanos: nanos === 0 ? 0 : nanos };
}
