import { useEffect, useState } from "preact/hooks";
import { formatAge } from "../../../client/text/units.ts";

const dateAndTime = new Intl.DateTimeFormat(undefined, {
  dateStyle: "medium",
  timeStyle: "medium",
  hourCycle: "h23",
});

/** The placeholder for an unknown or empty value. */
export const none = "–";

const ageEveryMs = 5000;

/** Re-renders the component periodically, to keep relative times such as "3 minutes ago" current. */
export function usePeriodicRerender(): void {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), ageEveryMs);
    return () => clearInterval(timer);
  }, []);
}

/** How long ago `time` was. */
export function Age({ time }: { readonly time: string }) {
  usePeriodicRerender();
  const date = new Date(time);
  return <time title={date.toLocaleString()}>{formatAge(Date.now() - date.getTime())}</time>;
}

/** Such as "Mar 1, 2026, 14:30:05", in the browser's language and time zone. */
export function timeText(time: string | number): string {
  return dateAndTime.format(new Date(time));
}

export function Tags({ texts }: { readonly texts: readonly string[] }) {
  if (texts.length === 0) return none;
  return (
    <span class="row">
      {texts.map((text) => (
        <span class="tag" key={text}>
          {/* Allow a line break after each "=". */}
          {text.split(/(?<==)/).map((part) => [part, <wbr key={part} />])}
        </span>
      ))}
    </span>
  );
}

export function labelTexts(labels: Readonly<Record<string, string>> | null | undefined): string[] {
  return Object.entries(labels ?? {}).map(([key, value]) => (value ? `${key}=${value}` : key));
}

/** Formats 0.25 as "25.0%". */
export function percent(share: number): string {
  return `${(share * 100).toFixed(1)}%`;
}
