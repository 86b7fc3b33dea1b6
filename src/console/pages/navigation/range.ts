import { readDurationNanos } from "../../../base/duration.ts";

/** A time span in Unix seconds. Without `until`, it is open-ended. */
export interface Period {
  readonly since: number;
  readonly until: number | undefined;
}

/** The time range shown by charts, timeline and logs: a duration up to now such as "10m", or fixed. */
export type TimeRange = string | Period;

export const presets = ["5m", "15m", "1h", "6h", "24h", "7d", "30d"];
const defaultRange: TimeRange = "1h";
export const daySeconds = 86_400;
export const retentionSeconds = 30 * daySeconds;

const zoomSecondsMin = 60;

/** Parses the range from a URL query. Invalid input gives the default. */
export function parseRange(query: string): TimeRange {
  return readRange(query) ?? defaultRange;
}

/** The range that a URL query asks for, or undefined if it is invalid. */
export function readRange(query: string): TimeRange | undefined {
  const fields = new URLSearchParams(query);
  const [last, since, until] = [fields.get("last"), fields.get("since"), fields.get("until")];
  if (last === null) return (since ?? until) === null ? defaultRange : parsePeriod(since, until);
  const seconds = secondsOf(last);
  return seconds >= 1 && seconds <= retentionSeconds ? last : undefined;
}

/** Parses two dates, which are local time unless they specify a zone. `to` may be empty. */
export function parsePeriod(from: string | null, to: string | null): Period | undefined {
  const since = Date.parse(from ?? "") / 1000;
  const until = to ? Date.parse(to) / 1000 : undefined;
  return since > 0 && (until === undefined || until > since) ? { since, until } : undefined;
}

/** Formats a range as a URL query. Uses UTC, so that a shared link shows the same range in any time zone. */
export function rangeQuery(range: TimeRange): string {
  if (range === defaultRange) return "";
  if (typeof range === "string") return `?last=${range}`;
  const utc = (seconds: number) => new Date(seconds * 1000).toISOString().replace(".000", "");
  return `?since=${utc(range.since)}${range.until === undefined ? "" : `&until=${utc(range.until)}`}`;
}

/** Resolves a duration such as "1h" to absolute times. */
export function periodOf(range: TimeRange, nowMs: number): Period {
  if (typeof range !== "string") return range;
  return { since: Math.floor(nowMs / 1000) - secondsOf(range), until: undefined };
}

/** The period for a chart selection, rounded to whole seconds and widened to the minimum zoom. */
export function zoomedTo(from: number, to: number): Period {
  const margin = Math.max(0, zoomSecondsMin - (to - from)) / 2;
  return { since: Math.floor(from - margin), until: Math.ceil(to + margin) };
}

/** The refresh interval for a range. Longer ranges refresh less often, and past ranges not at all. */
export function refreshMs(range: TimeRange, nowMs: number): number | undefined {
  const { since, until = Infinity } = periodOf(range, nowMs);
  const now = Math.floor(nowMs / 1000);
  const endedOverAMinuteAgo = until < now - 60;
  if (endedOverAMinuteAgo) return undefined;
  const spanMinutes = (now - since) / 60;
  if (spanMinutes <= 15) return 5000;
  return spanMinutes <= 60 ? 10_000 : 60_000;
}

function secondsOf(duration: string): number {
  return Math.floor((readDurationNanos(duration) ?? 0) / 1e9);
}
