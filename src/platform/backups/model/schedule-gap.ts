import { CronPattern } from "croner";
import type { Labels } from "../../../api/syntax/service-labels.ts";
import { backupLabels, volumeSettingsIn } from "../../../api/syntax/volume-labels.ts";
import { nextBackupMs } from "../../../model/backups/backup-labels.ts";

const dayMs = 86_400_000;
/** How far ahead the days of a schedule are examined. This includes the end of every month. */
const daysMax = 400;

/** The longest time between two scheduled backups, ignoring daylight saving time; undefined without a valid schedule. */
export function longestGapMs(labels: Labels, nowMs: number): number | undefined {
  const { schedule = "" } = volumeSettingsIn(labels);
  const inUtc = { [backupLabels.schedule]: schedule };
  if (schedule === "" || nextBackupMs(inUtc, nowMs) === undefined) return undefined;
  const { hour, minute, second, starDOM, starDOW, month } = new CronPattern(schedule);
  const timesOfDay = valuesOf(hour).flatMap((h) =>
    valuesOf(minute).flatMap((m) => valuesOf(second).map((s) => ((h * 60 + m) * 60 + s) * 1000)),
  );
  const [firstMs = 0, lastMs = 0] = [timesOfDay[0], timesOfDay.at(-1)];
  const isDaily = starDOM && starDOW && month.every(Boolean);
  const days = isDaily ? 1 : longestGapInDays(inUtc, nowMs);
  return timesOfDay.reduce(
    (longest, ms, index) => Math.max(longest, ms - (timesOfDay[index - 1] ?? ms)),
    days * dayMs + firstMs - lastMs,
  );
}

function longestGapInDays(labels: Labels, nowMs: number): number {
  const nextDay = (day: number) =>
    Math.floor((nextBackupMs(labels, (day + 1) * dayMs - 1) ?? Number.NaN) / dayMs);
  let longest = 1;
  const firstDay = nextDay(Math.floor(nowMs / dayMs));
  for (let day = firstDay; day < firstDay + daysMax;) {
    const next = nextDay(day);
    if (next - day > longest) longest = next - day;
    day = next;
  }
  return longest;
}

// A field of a pattern has a flag for each of its values.
function valuesOf(flags: readonly number[]): number[] {
  return flags.flatMap((flag, value) => (flag ? value : []));
}
