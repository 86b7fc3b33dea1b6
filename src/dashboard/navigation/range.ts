import { readDurationNanos } from "../../base/duration.ts";

/** In seconds since 1970. Without an end, it goes on as time passes. */
export interface Period {
  readonly since: number;
  readonly until: number | undefined;
}

/** The time that curves, timeline and logs show: one that ends now, or a fixed one. */
export type TimeRange = Preset | Period;
export type Preset = (typeof presets)[number];

export const presets = ["5m", "15m", "1h", "6h", "24h", "7d", "30d"] as const;
const defaultRange: TimeRange = "1h";
export const daySeconds = 86_400;
export const keptSeconds = 30 * daySeconds;

const zoomSecondsMin = 60;

/** Pure: the range in an address' query. One that makes no sense gives the default. */
export function parseRange(query: string): TimeRange {
  const fields = new URLSearchParams(query);
  const preset = presets.find((name) => name === fields.get("last"));
  return preset ?? parsePeriod(fields.get("since"), fields.get("until")) ?? defaultRange;
}

/** Pure: the time between two dates, which are local unless they name a zone. The second may be empty. */
export function parsePeriod(from: string | null, to: string | null): Period | undefined {
  const since = Date.parse(from ?? "") / 1000;
  const until = to ? Date.parse(to) / 1000 : undefined;
  return since > 0 && (until === undefined || until > since) ? { since, until } : undefined;
}

/** Pure: the end of an address. It is in UTC, so that a colleague in another zone sees the same. */
export function rangeQuery(range: TimeRange): string {
  if (range === defaultRange) return "";
  if (typeof range === "string") return `?last=${range}`;
  const utc = (seconds: number) => new Date(seconds * 1000).toISOString().replace(".000", "");
  return `?since=${utc(range.since)}${range.until === undefined ? "" : `&until=${utc(range.until)}`}`;
}

/** Pure. */
export function periodOf(range: TimeRange, nowMs: number): Period {
  if (typeof range !== "string") return range;
  const seconds = (readDurationNanos(range) ?? 0) / 1e9;
  return { since: Math.floor(nowMs / 1000) - seconds, until: undefined };
}

/** Pure: a part of a chart, in whole seconds and wide enough to have some steps. */
export function zoomedTo(from: number, to: number): Period {
  const margin = Math.max(0, zoomSecondsMin - (to - from)) / 2;
  return { since: Math.floor(from - margin), until: Math.ceil(to + margin) };
}

/** Pure: how often to read a range again. A long one changes slowly, and one that is over does not change. */
export function refreshMs(range: TimeRange, nowMs: number): number | undefined {
  const { since, until = Infinity } = periodOf(range, nowMs);
  const now = Math.floor(nowMs / 1000);
  if (until < now - 60) return undefined;
  return now - since <= 900 ? 5000 : now - since <= 3600 ? 10_000 : 60_000;
}
