import { invalid } from "../../project/values/values.ts";
import { readLatestMs } from "../input/times.ts";

/** Parses `--at` into a backup ID or a UTC time. A date alone means the end of that day. */
export function parseBackupChoice(text: string, nowMs: number): string {
  const isBackupId = /^[\da-f]{4,64}$/.test(text);
  if (isBackupId) return text;
  // "0" is an age here, not the Unix epoch.
  const ms = text === "0" ? nowMs : readLatestMs(text, nowMs);
  if (ms !== undefined && ms >= 0) return new Date(ms).toISOString();
  const expected = `a backup's ID, a time such as "2026-03-01 14:30", a date, or an age such as 2h`;
  throw invalid("--at", text, expected);
}
