import { parseDateMs } from "../../base/date-text.ts";
import { readDurationNanos, readGoDurationNanos } from "../../base/duration.ts";
import { zonedTime } from "../../client/text/local-time.ts";
import { invalid } from "../../project/values/values.ts";
import { dayMs } from "./time-zones.ts";
import { readWallTime, type WallTime, wallTimeInstants } from "./wall-times.ts";

/** Examples for the help and error messages of flags that take a time. */
export const timeExamples = `02:00, "yesterday 23:00", "2026-03-01 14:30" or 10m`;

export interface RangeFlags {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/** In Unix seconds. `until` may be in the future. */
export interface TimeRange {
  readonly since: number | undefined;
  readonly until: number | undefined;
}

const textLengthMax = 100;
/** The start of the year 10000. */
const timeMsMax = Date.UTC(10_000, 0);
/** The durations that words stand for. */
const unitWords: readonly (readonly [RegExp, string])[] = [
  [/^(secs?|seconds?)$/, "1s"],
  [/^(mins?|minutes?)$/, "1m"],
  [/^(hrs?|hours?)$/, "1h"],
  [/^days?$/, "1d"],
  [/^weeks?$/, "1w"],
  [/^months?$/, "30d"],
  [/^(y|years?)$/, "365d"],
];

/** Parses a time into Unix seconds. "02:00" means its most recent occurrence. Throws INVALID_ARGUMENT. */
export function timeSeconds(flag: string, text: string, nowMs: number): number {
  return latestOccurrenceMs(parse(flag, text, nowMs), nowMs, nowMs) / 1000;
}

/**
 * Like `timeSeconds`, but in milliseconds, and a date without a time means the end of that day. Undefined for invalid
 * text.
 */
export function readLatestMs(text: string, nowMs: number): number | undefined {
  const time = tryParse(text, nowMs);
  if (time === undefined) return undefined;
  const startMs = latestOccurrenceMs(time, nowMs, nowMs);
  if (typeof time === "number" || time.clockMs !== undefined) return startMs;
  return nextOccurrenceMs({ ...time, clockMs: dayMs - 1000 }, nowMs, startMs);
}

/**
 * Parses `--since` and `--until`. If one has no date, it is resolved relative to the other. Throws INVALID_ARGUMENT.
 */
export function timeRange(flags: RangeFlags, nowMs: number): TimeRange {
  const { since, until } = rangeOf(flags, nowMs);
  if (since === undefined || until === undefined || since <= until) return { since, until };
  throw invalid("--until", flags.until ?? "", `after --since, which is ${zonedTime(since * 1000)}`);
}

/**
 * Like `timeRange`, with the semantics that scripts expect for logs and events: a bare date such as 2026-03-01 is
 * midnight UTC, and the range may be empty.
 */
export function streamRange({ since, until }: RangeFlags, nowMs: number): TimeRange {
  const inUtc = (text: string | undefined) =>
    text && /^\d{4}-\d\d-\d\d$/.test(text) && readWallTime(text) ? `${text} UTC` : text;
  return rangeOf({ since: inUtc(since), until: inUtc(until) }, nowMs);
}

/** Converts the time in an "until=…" filter to Unix seconds, unless it is in a Docker format that the daemon parses. */
export function untilFilter(filter: string, nowMs: number): string {
  // The lookahead skips dates and RFC 3339 times.
  const [, text] = /^until=(?!\d{4}-[\d-]+(?:T|$))(.+)/.exec(filter) ?? [];
  if (text === undefined || readGoDurationNanos(text) !== undefined) return filter;
  return `until=${timeSeconds("--filter until", text, nowMs)}`;
}

/** A Unix time in milliseconds, or a wall-clock time that may recur, such as "02:00". */
type ParsedTime = number | WallTime;

function rangeOf({ since, until }: RangeFlags, nowMs: number): TimeRange {
  if (since === undefined || until === undefined) {
    return {
      since: since === undefined ? undefined : timeSeconds("--since", since, nowMs),
      until: until === undefined ? undefined : timeSeconds("--until", until, nowMs),
    };
  }
  const [from, to] = [parse("--since", since, nowMs), parse("--until", until, nowMs)];
  let untilMs = latestOccurrenceMs(to, nowMs, nowMs);
  // In `--since 02:00 --until "mon 04:00"`, the start is the last 02:00 before that end.
  const isEndMoreSpecific = recurrenceDays(to) > recurrenceDays(from);
  const sinceMs = latestOccurrenceMs(
    from,
    nowMs,
    isEndMoreSpecific ? Math.min(untilMs, nowMs) : nowMs,
  );
  // Use the first occurrence of `until` after `since`. But after an age such as 3d, "04:00" still means the most recent
  // one.
  const endsAtWallTime = typeof to !== "number";
  const startsAtWallTime = typeof from !== "number";
  if (endsAtWallTime && (startsAtWallTime || untilMs < sinceMs)) {
    // The same day in both flags means until 24:00 of that day.
    const isWholeDay = since === until && to.clockMs === undefined;
    untilMs =
      nextOccurrenceMs(isWholeDay ? { ...to, clockMs: dayMs } : to, nowMs, sinceMs) ?? untilMs;
  }
  return { since: sinceMs / 1000, until: untilMs / 1000 };
}

function recurrenceDays(time: ParsedTime): number {
  return typeof time !== "number" && time.day.kind === "recurring" ? time.day.everyDays : Infinity;
}

function latestOccurrenceMs(time: ParsedTime, nowMs: number, limitMs: number): number {
  if (typeof time === "number") return time;
  const all = wallTimeInstants(time, nowMs, limitMs);
  return (
    (time.day.kind === "recurring" ? all.findLast((atMs) => atMs <= limitMs) : all[0]) ?? Number.NaN
  );
}

function nextOccurrenceMs(time: WallTime, nowMs: number, afterMs: number): number | undefined {
  return wallTimeInstants(time, nowMs, afterMs).find((atMs) => atMs > afterMs);
}

function parse(flag: string, text: string, nowMs: number): ParsedTime {
  const time = tryParse(text, nowMs);
  if (time === undefined) throw invalid(flag, text, `a time such as ${timeExamples}`);
  return time;
}

function tryParse(input: string, nowMs: number): ParsedTime | undefined {
  const text = input.trim().replace(/\s+/g, " ");
  if (text.length > textLengthMax) return undefined;
  const time = parseAnyFormat(text, nowMs);
  // Invalid text yields NaN, which fails this comparison too.
  return Math.abs(latestOccurrenceMs(time, nowMs, nowMs)) < timeMsMax ? time : undefined;
}

function parseAnyFormat(text: string, nowMs: number): ParsedTime {
  const isUnixSeconds = /^@?\d+(\.\d+)?$/.test(text);
  if (isUnixSeconds) return Number(`${text.replace("@", "")}e3`);
  const ageMs = readAgeMs(text);
  if (ageMs !== undefined) return nowMs - ageMs;
  return readWallTime(text) ?? otherDateMs(text);
}

// Parses a duration, including the ages that lists print, such as "About an hour ago".
function readAgeMs(text: string): number | undefined {
  const age = text.toLowerCase().replace(/^(-|about |less than )| ago$/g, "");
  if (age === "now") return 0;
  const nanos = readDurationNanos(age);
  if (nanos !== undefined) return nanos / 1e6;
  let sumMs = 0;
  // Consume "COUNT UNIT" pairs from the start, and add them up. Valid text leaves no rest.
  const rest = age
    .replace(/^an? /, "1")
    .replace(/(\d+(?:\.\d+)?) ?([a-z]+) ?/gy, (_, count, unit) => {
      const unitDuration = unitWords.find(([word]) => word.test(unit))?.[1] ?? `1${unit}`;
      sumMs += Number(count) * ((readDurationNanos(unitDuration) ?? Number.NaN) / 1e6);
      return "";
    });
  return age === "" || rest !== "" || Number.isNaN(sumMs) ? undefined : sumMs;
}

// Parses the remaining formats, such as the output of `date` or "2026/03/01". An ISO date must exist in the calendar.
function otherDateMs(text: string): number {
  const [date] = /^\d{4}-\d\d-\d\d/.exec(text) ?? [];
  const isDate = date ? readWallTime(date) !== undefined : /\b(19|20)\d\d\b|\d\/\d+\/\d/.test(text);
  return isDate ? parseDateMs(text) : Number.NaN;
}
