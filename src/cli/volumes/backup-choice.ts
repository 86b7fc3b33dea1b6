import { readDurationNanos } from "../../base/duration.ts";
import { invalid } from "../../project/values/values.ts";

const timeForm =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)?\s?(Z|[+-]\d\d:\d\d)?)?$/;

/** Pure: the value of `--at` as the API takes it, a backup's ID or a time in UTC. A date means the end of that day. */
export function parseBackupChoice(text: string, nowMs: number): string {
  if (/^[\da-f]{4,64}$/.test(text)) return text;
  const agoNanos = readDurationNanos(text);
  const ms = agoNanos === undefined ? timeMsOf(text) : nowMs - agoNanos / 1e6;
  if (ms >= 0) return new Date(ms).toISOString();
  const wanted = `a backup's ID, a time such as "2026-03-01 14:30", a date, or an age such as 2h`;
  throw invalid("--at", text, wanted);
}

function timeMsOf(text: string): number {
  const [, date, minute, second, zone = ""] = timeForm.exec(text) ?? [];
  // JavaScript would take February 30 for a day in March.
  if (date === undefined || new Date(date).toJSON()?.slice(0, 10) !== date) return Number.NaN;
  return Date.parse(`${date}T${minute ?? "23:59:59"}${second ?? ""}${zone}`);
}
