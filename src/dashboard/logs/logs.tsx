import "./logs.css";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { logPattern } from "../../api/syntax/log-pattern.ts";
import { localTime, zoneName } from "../../cli/text/local-time.ts";
import { Card, Problem } from "../components/page.tsx";
import { type LogLine, linesMax } from "./log-buffer.ts";
import { type LogChoice, type LogSource, type LogState, useLog } from "./use-log.ts";

/** While the view follows, it draws only the newest lines, because a busy log replaces all of them each time. */
const followedLinesMax = 200;
/** The nodes begin to search when the user has paused for so long. */
const typingMs = 400;

interface Props {
  readonly title: string;
  /** The `id` of a stack is its name. */
  readonly source: LogSource;
  /** The names of the tasks that write the log, by ID. Others are named as their nodes name them. */
  readonly names?: ReadonlyMap<string, string>;
  /** In seconds since 1970. Each change reads the log again, so `since` must not move with the clock. */
  readonly range?: { readonly since: number; readonly until: number | undefined };
}

/** A log that the nodes search. It follows its end, and stands still while the user has scrolled up. */
export function Logs({ title, source, names, range }: Props) {
  const [tail] = useState(Math.ceil(linesMax / Math.max(4, names?.size ?? 0)));
  const [filter, setFilter] = useState("");
  const [isLiteral, setLiteral] = useState(true);
  const typed = logPattern(filter, { isLiteral, ignoresCase: true }) || undefined;
  const grep = useSettled(typed);
  const choice = { tail, grep, since: range?.since, until: range?.until };
  const log = useLog(source, choice);
  const [held, setHeld] = useState<readonly LogLine[]>();
  useEffect(() => setHeld(undefined), [typed, grep, choice.since, choice.until]);
  const { lines } = log;
  const shown = held ?? lines.slice(-followedLinesMax);
  const view = useRef<HTMLDivElement>(null);
  const fromEnd = useRef(0);
  useLayoutEffect(() => {
    const box = view.current;
    if (box === null) return;
    // Only some browsers let the keyboard reach a scrolling element by themselves.
    box.tabIndex = 0;
    box.scrollTop = box.scrollHeight - box.clientHeight - (held ? fromEnd.current : 0);
  }, [held ?? lines, held]);
  const actions = (
    <>
      <input
        type="search"
        aria-label="Filter the log"
        placeholder="Search"
        onInput={(event) => setFilter(event.currentTarget.value)}
      />
      <label>
        <input type="checkbox" checked={!isLiteral} onChange={() => setLiteral(!isLiteral)} /> Regex
      </label>
      <label>
        <input type="checkbox" checked={!held} onChange={() => setHeld(held ? undefined : lines)} />{" "}
        Follow
      </label>
    </>
  );
  const today = localTime(Date.now()).slice(0, 11);
  const zone = zoneName(range?.until ? range.until * 1000 : Date.now());
  const timeOf = (atMs: number): string =>
    localTime(atMs).replace(today, "") + (zoneName(atMs) === zone ? "" : ` ${zoneName(atMs)}`);
  return (
    <Card title={title} actions={actions}>
      <Problem error={log.error} />
      <div
        class="log mono"
        role="log"
        aria-label="Lines"
        aria-live="off"
        ref={view}
        onScroll={({ currentTarget: box }) => {
          fromEnd.current = box.scrollHeight - box.clientHeight - box.scrollTop;
          if (!held && fromEnd.current > 8) setHeld(lines);
        }}
      >
        {shown.map((line) => (
          <div key={line.key} class={line.Stream === "stderr" ? "stderr" : undefined}>
            <span class="muted" title={`${line.Time} ${line.Stream}`}>
              {timeOf(Date.parse(line.Time))} {names?.get(line.TaskID) ?? nameOf(line)}
            </span>{" "}
            {line.Text}
          </div>
        ))}
        {shown.length === 0 && <div class="muted">{emptyText(log, choice)}</div>}
      </div>
      <p class="muted log-note">
        {lines.length > 0 && extentText(log, choice)} Times are in {zone}.
      </p>
    </Card>
  );
}

function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), typingMs);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

function nameOf({ Task, TaskID, NodeID }: LogLine): string {
  return Task.replace(NodeID, NodeID.slice(0, 12)) || TaskID.slice(0, 12);
}

function emptyText({ isReading, error }: LogState, { grep, since }: LogChoice): string {
  if (isReading) return grep ? "Searching…" : "Reading…";
  if (error !== undefined) return "No line has arrived.";
  if (since === undefined) return grep ? "No line matches." : "There is no output yet.";
  return `${grep ? "No line matches" : "There is no output"} in this range of time.`;
}

function extentText({ isReading, lines }: LogState, { grep, tail }: LogChoice): string {
  if (isReading) return "The nodes are still reading.";
  if (lines.length >= tail) return "Earlier lines may be left out; narrow the time or the search.";
  if (!grep) return "";
  return lines.length === 1 ? "1 line matches." : `${lines.length} lines match.`;
}
