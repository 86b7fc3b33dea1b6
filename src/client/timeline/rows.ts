import { measures } from "../../api/syntax/measures.ts";
import type { TimelineJson, UnusualJson } from "../../api/wire/history.ts";
import { figureText } from "./figures.ts";

export interface TimelineRow {
  /** In seconds since 1970. */
  readonly time: number;
  /** A kind of the journal, "metric" or "gap". */
  readonly kind: string;
  readonly text: string;
  readonly user: string;
  readonly isFault: boolean;
}

/** `beside` is the time of the row, whose date need not be repeated. */
type ShowTime = (seconds: number, beside: number) => string;

const nodesNamedMax = 3;

/** Pure: the journal, the unusual figures and the gaps in words, oldest first. */
export function timelineRows(timeline: TimelineJson, clock: ShowTime): TimelineRow[] {
  const entries = timeline.Entries.map((entry) => ({
    time: entry.Time,
    kind: entry.Kind,
    text: entry.Text,
    user: entry.User,
    isFault: entry.IsFault,
  }));
  const unowned = { user: "", isFault: false };
  // A newer daemon may know more measures.
  const figures = timeline.Unusual.filter(({ Measure }) => Measure in measures).map((unusual) => ({
    ...unowned,
    time: unusual.From,
    kind: "metric",
    text: unusualText(unusual, clock),
  }));
  const gaps = timeline.Gaps.map(({ Node, From, To }) => ({
    ...unowned,
    time: From,
    kind: "gap",
    text: `${Node === "" ? "Nothing was" : `Node ${Node} was not`} measured ${untilText(From, To, clock)}`,
  }));
  return [...entries, ...figures, ...gaps].sort((a, b) => a.time - b.time);
}

function unusualText(unusual: UnusualJson, clock: ShowTime): string {
  const { Subject, Measure, Usual, Extreme, ExtremeAt, From, To, IsCutOff } = unusual;
  const { Kind, Name, Nodes } = Subject;
  const { title, unit } = measures[Measure];
  const namesNodes = Kind !== "node" && Nodes.length > 0 && Nodes.length <= nodesNamedMax;
  const place = namesNodes ? ` on ${Nodes.join(", ")}` : "";
  const subject = `${Kind.charAt(0).toUpperCase()}${Kind.slice(1)} ${Name}${place}`;
  const extreme = figureText(Measure, Extreme);
  if (unit === "count") return `${subject}: ${title}, ${extreme} ${untilText(From, To, clock)}`;
  const verb = Extreme < (Usual ?? 0) ? "fell" : "rose";
  const change = Usual === null ? "reached" : `${verb} from ${figureText(Measure, Usual)} to`;
  const end =
    To === null ? "not over" : `${IsCutOff ? "not measured after" : "over at"} ${clock(To, From)}`;
  return `${subject}: ${title} ${change} ${extreme} at ${clock(ExtremeAt, From)}; ${end}`;
}

function untilText(from: number, to: number | null, clock: ShowTime): string {
  return to === null ? "until the end of the range" : `until ${clock(to, from)}`;
}
