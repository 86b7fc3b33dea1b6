import type { TimelineJson } from "../../api/wire/history.ts";
import { localTime, zonedTime, zoneName } from "../../client/text/local-time.ts";
import { formatTable } from "../../client/text/table.ts";
import { timelineRows } from "../../client/timeline/rows.ts";

/** The output of `skep timeline` for a range in seconds since 1970. */
export function timelineText(timeline: TimelineJson, since: number, until: number): string {
  const { HasEarlier, OmittedUnusual, StepSeconds, Unusual } = timeline;
  const [sinceMs, untilMs] = [since * 1_000, until * 1_000];
  const dayOf = (ms: number) => localTime(ms).slice(0, "YYYY-MM-DD".length);
  // Omits the date if it is that of `referenceSeconds`, or by default of the whole range.
  const formatTime = (seconds: number, referenceSeconds?: number): string => {
    const ms = seconds * 1_000;
    // Name the zone if it differs from that at the end of the range, as across a DST change.
    if (zoneName(ms) !== zoneName(untilMs)) return zonedTime(ms);
    const references =
      referenceSeconds === undefined ? [sinceMs, untilMs] : [referenceSeconds * 1_000];
    const isOneDay = references.every((other) => dayOf(other) === dayOf(ms));
    return isOneDay ? localTime(ms).slice("YYYY-MM-DD ".length) : localTime(ms);
  };
  const rows = timelineRows(timeline, formatTime).map(({ time, kind, user, text }) => [
    formatTime(time),
    kind,
    user || "-",
    text,
  ]);
  const lines = [
    `From ${zonedTime(sinceMs)} to ${zonedTime(untilMs)}`,
    rows.length === 0
      ? "Nothing happened, and all metrics were in their usual range."
      : formatTable(["TIME", "KIND", "WHO", "WHAT"], rows),
  ];
  if (Unusual.length > 0 && StepSeconds > 60)
    lines.push(`The times of metrics are rounded down to ${StepSeconds / 60} minutes.`);
  if (HasEarlier) lines.push("Earlier entries did not fit. Choose an earlier --until to see them.");
  if (OmittedUnusual > 0)
    lines.push(`${OmittedUnusual} more metrics did not fit. Name a service, or a shorter range.`);
  return lines.join("\n");
}
