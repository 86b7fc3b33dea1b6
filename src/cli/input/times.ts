import { readDurationNanos, readGoDurationNanos } from "../../base/duration.ts";
import { invalid } from "../../project/values/values.ts";
import { zonedTime } from "../text/local-time.ts";
import { dayMs } from "./time-zones.ts";
import { meanings, readWallTime, type WallTime } from "./wall-times.ts";

/** For the help and the errors of every flag that takes a moment. */
export const timeExamples = `02:00, "yesterday 23:00", "2026-03-01 14:30" or 10m`;

export interface RangeFlags {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/** In seconds since 1970. `until` may lie in the future. */
export interface TimeRange {
  readonly since: number | undefined;
  readonly until: number | undefined;
}

const textLengthMax = 100;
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

/** Parses a moment as seconds since 1970. "02:00" is the last such time. Throws INVALID_ARGUMENT. */
export function timeSeconds(flag: string, text: string, nowMs: number): number {
  return lastMs(parse(flag, text, nowMs), nowMs, nowMs) / 1000;
}

/** Like `timeSeconds` in milliseconds, but a day alone means its last second. Undefined if the text is no time. */
export function readLatestMs(text: string, nowMs: number): number | undefined {
  const time = read(text, nowMs);
  if (time === undefined) return undefined;
  const startMs = lastMs(time, nowMs, nowMs);
  if (typeof time === "number" || time.clockMs !== undefined) return startMs;
  return nextMs({ ...time, clockMs: dayMs - 1000 }, nowMs, startMs);
}

/** Parses `--since` and `--until`. One that names no day takes it from the other. Throws INVALID_ARGUMENT. */
export function timeRange(flags: RangeFlags, nowMs: number): TimeRange {
  const { since, until } = rangeOf(flags, nowMs);
  if (since === undefined || until === undefined || since <= until) return { since, until };
  throw invalid("--until", flags.until ?? "", `after --since, which is ${zonedTime(since * 1000)}`);
}

/**
 * `timeRange` for logs and events, which keep what scripts rely on: a date alone, such as
 * 2026-03-01, begins at midnight in UTC, and a range may be empty.
 */
export function streamRange({ since, until }: RangeFlags, nowMs: number): TimeRange {
  const inUtc = (text: string | undefined) =>
    text && /^\d{4}-\d\d-\d\d$/.test(text) && readWallTime(text) ? `${text} UTC` : text;
  return rangeOf({ since: inUtc(since), until: inUtc(until) }, nowMs);
}

/** Puts the time of a filter "until=…" in seconds, unless it has one of Docker's forms, which the daemon reads. */
export function untilFilter(filter: string, nowMs: number): string {
  const [, text] = /^until=(?!\d{4}-[\d-]+(?:T|$))(.+)/.exec(filter) ?? [];
  if (text === undefined || readGoDurationNanos(text) !== undefined) return filter;
  return `until=${timeSeconds("--filter until", text, nowMs)}`;
}

/** A number is in milliseconds since 1970. */
type Typed = number | WallTime;

function rangeOf({ since, until }: RangeFlags, nowMs: number): TimeRange {
  if (since === undefined || until === undefined) {
    return {
      since: since === undefined ? undefined : timeSeconds("--since", since, nowMs),
      until: until === undefined ? undefined : timeSeconds("--until", until, nowMs),
    };
  }
  const [from, to] = [parse("--since", since, nowMs), parse("--until", until, nowMs)];
  let untilMs = lastMs(to, nowMs, nowMs);
  const isEndFirmer = everyDays(to) > everyDays(from);
  const sinceMs = lastMs(from, nowMs, isEndFirmer ? Math.min(untilMs, nowMs) : nowMs);
  // After an age such as 3d, "04:00" is still the last such time.
  if (typeof to !== "number" && (typeof from !== "number" || untilMs < sinceMs)) {
    const isWholeDay = since === until && to.clockMs === undefined;
    untilMs = nextMs(isWholeDay ? { ...to, clockMs: dayMs } : to, nowMs, sinceMs) ?? untilMs;
  }
  return { since: sinceMs / 1000, until: untilMs / 1000 };
}

function everyDays(time: Typed): number {
  return typeof time !== "number" && time.day.kind === "recurring" ? time.day.everyDays : Infinity;
}

function lastMs(time: Typed, nowMs: number, limitMs: number): number {
  if (typeof time === "number") return time;
  const all = meanings(time, nowMs, limitMs);
  return (
    (time.day.kind === "recurring" ? all.findLast((atMs) => atMs <= limitMs) : all[0]) ?? Number.NaN
  );
}

function nextMs(time: WallTime, nowMs: number, afterMs: number): number | undefined {
  return meanings(time, nowMs, afterMs).find((atMs) => atMs > afterMs);
}

function parse(flag: string, text: string, nowMs: number): Typed {
  const time = read(text, nowMs);
  if (time === undefined) throw invalid(flag, text, `a time such as ${timeExamples}`);
  return time;
}

function read(given: string, nowMs: number): Typed | undefined {
  const text = given.trim().replace(/\s+/g, " ");
  if (text.length > textLengthMax) return undefined;
  const ageMs = readAgeMs(text);
  const time = /^@?\d+(\.\d+)?$/.test(text)
    ? Number(`${text.replace("@", "")}e3`)
    : ageMs === undefined
      ? (readWallTime(text) ?? otherDateMs(text))
      : nowMs - ageMs;
  return Math.abs(lastMs(time, nowMs, nowMs)) < timeMsMax ? time : undefined;
}

// This also reads the ages that lists print, such as "About an hour ago".
function readAgeMs(text: string): number | undefined {
  const age = text.toLowerCase().replace(/^(-|about |less than )| ago$/g, "");
  if (age === "now") return 0;
  const nanos = readDurationNanos(age);
  if (nanos !== undefined) return nanos / 1e6;
  let sumMs = 0;
  const rest = age
    .replace(/^an? /, "1")
    .replace(/(\d+(?:\.\d+)?) ?([a-z]+) ?/gy, (_, count, unit) => {
      const one = unitWords.find(([word]) => word.test(unit))?.[1] ?? `1${unit}`;
      sumMs += Number(count) * ((readDurationNanos(one) ?? Number.NaN) / 1e6);
      return "";
    });
  return age === "" || rest !== "" || Number.isNaN(sumMs) ? undefined : sumMs;
}

// Such as the output of `date`, or "2026/03/01". JavaScript would also find a day of 2001 in "web 1".
function otherDateMs(text: string): number {
  const [date] = /^\d{4}-\d\d-\d\d/.exec(text) ?? [];
  const isDate = date ? readWallTime(date) !== undefined : /\b(19|20)\d\d\b|\d\/\d+\/\d/.test(text);
  return isDate ? Date.parse(text) : Number.NaN;
}
