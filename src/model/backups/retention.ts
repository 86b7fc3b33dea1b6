import { forwardStepMinMs } from "../agreed-time.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/**
 * Calendar-based rules retain all backups this recent, so that a backup taken after a mistake cannot displace a good
 * one.
 */
export const recentBackupsMs = 48 * hourMs;

// Each function maps a backup to its period's bucket number, in UTC. Weeks start on Monday; 1970 began on a Thursday.
const periods = {
  last: (_ms: number, index: number) => index,
  hourly: (ms: number) => Math.floor(ms / hourMs),
  daily: (ms: number) => Math.floor(ms / dayMs),
  weekly: (ms: number) => Math.floor((ms + 3 * dayMs) / (7 * dayMs)),
  monthly: (ms: number) => new Date(ms).getUTCFullYear() * 12 + new Date(ms).getUTCMonth(),
  yearly: (ms: number) => new Date(ms).getUTCFullYear(),
};

type Period = keyof typeof periods;

/** A count for each rule: daily=7 retains the newest backup of each of 7 days. Periods without a backup do not count. */
export type Retention = ReadonlyMap<Period, number>;

/** Reads "all", "14" or "last=3 daily=7", also with commas; undefined for other text. */
export function parseRetention(text: string): Retention | undefined {
  if (text === "all") return new Map([["last", Infinity]]);
  const rules = new Map<Period, number>();
  for (const word of text.trim().split(/[\s,]+/)) {
    const [, name = "last", count] = /^(?:([a-z]+)=)?([1-9]\d{0,5})$/.exec(word) ?? [];
    if (count === undefined || !isPeriod(name) || rules.has(name)) return undefined;
    rules.set(name, Number(count));
  }
  return rules;
}

/** Whether the retention is only a number of backups, such as "14" or "last=3". */
export function isFixedCount(retention: Retention): boolean {
  return retention.size === 1 && Number.isFinite(retention.get("last"));
}

/**
 * The backups that no rule retains. `backups` must be sorted oldest first; the newest is always retained. `confirmedMs`
 * is a time that has certainly passed.
 */
export function expiredBackups<T extends { readonly timeMs: number }>(
  backups: readonly T[],
  retention: Retention,
  confirmedMs: number,
): T[] {
  const newestFirst = backups.toReversed();
  const retained = new Set(newestFirst.slice(0, 1));
  const misdated = misdatedAmong(backups, confirmedMs);
  for (const [period, count] of retention) {
    const recentFromMs = confirmedMs - keepAllWindowMs(period, count);
    const used = new Set<number>();
    for (const [index, backup] of newestFirst.entries()) {
      const bucket = periods[period](backup.timeMs, index);
      const newer = newestFirst[index - 1];
      // After a clock was set back, a period occurs twice, and has a newest backup each time.
      const isNewestOfPeriod =
        newer === undefined ||
        periods[period](newer.timeMs, index - 1) !== bucket ||
        newer.timeMs < backup.timeMs - forwardStepMinMs;
      if (isNewestOfPeriod && (used.size < count || used.has(bucket))) {
        retained.add(backup);
        // A wrong date must not use up a period, which would displace the oldest backup.
        if (period === "last" || !misdated.has(backup)) used.add(bucket);
      }
      if (period !== "last" && backup.timeMs >= recentFromMs) retained.add(backup);
    }
  }
  return backups.filter((backup) => !retained.has(backup));
}

// The backups whose date is not confirmed yet, or is far before the date of an earlier backup.
function misdatedAmong<T extends { readonly timeMs: number }>(
  backups: readonly T[],
  confirmedMs: number,
): Set<T> {
  const misdated = new Set<T>();
  let latestMs = 0;
  for (const backup of backups) {
    const { timeMs } = backup;
    if (timeMs > confirmedMs + forwardStepMinMs || timeMs < latestMs - forwardStepMinMs)
      misdated.add(backup);
    else latestMs = Math.max(latestMs, timeMs);
  }
  return misdated;
}

// "hourly=6" asks for six hours of history, so the window is capped at six hours.
function keepAllWindowMs(period: Period, count: number): number {
  return period === "hourly" ? Math.min(count * hourMs, recentBackupsMs) : recentBackupsMs;
}

function isPeriod(name: string): name is Period {
  return Object.hasOwn(periods, name);
}
