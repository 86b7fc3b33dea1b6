import { daySeconds } from "../navigation/range.ts";

const format = (options: Intl.DateTimeFormatOptions) =>
  new Intl.DateTimeFormat(undefined, { hourCycle: "h23", ...options });
const day = format({ month: "short", day: "numeric" });
const minute = format({ timeStyle: "short" });
const second = format({ timeStyle: "medium" });

/** The browser's time zone, in which the console shows all times. */
export const zoneName = day.resolvedOptions().timeZone;

/** Such as "14:30:05" for today, and otherwise "Mar 1, 14:30:05". */
export function clockText(seconds: number): string {
  const date = new Date(seconds * 1000);
  const isToday = date.toDateString() === new Date().toDateString();
  return `${isToday ? "" : `${day.format(date)}, `}${second.format(date)}`;
}

/** The label of a time axis tick, where ticks are `stepSeconds` apart. Midnight is labelled with its date. */
export function tickText(seconds: number, stepSeconds: number): string {
  const date = new Date(seconds * 1000);
  if (stepSeconds < 60) return second.format(date);
  const isDay = stepSeconds >= daySeconds || date.getHours() + date.getMinutes() === 0;
  return (isDay ? day : minute).format(date);
}

/** Formats a time for an `<input type="datetime-local">`. */
export function inputText(seconds: number): string {
  const offsetSeconds = new Date(seconds * 1000).getTimezoneOffset() * 60;
  return new Date((seconds - offsetSeconds) * 1000).toISOString().slice(0, 16);
}

/** Such as "30 s", "5 min" or "4 h". */
export function stepText(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600} h`;
  return seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`;
}
