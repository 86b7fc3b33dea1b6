import "./logs.css";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { logPattern } from "../../../api/syntax/log-pattern.ts";
import { localTime, zoneName } from "../../../client/text/local-time.ts";
import { Card, ErrorNotice } from "../components/page.tsx";
import { type LogLine, linesMax, tailPerTask } from "./log-buffer.ts";
import { type LogSource, type LogState, type LogViewQuery, useLog } from "./use-log.ts";

/** In follow mode only this many lines are rendered, because a busy log replaces them all on every update. */
const followedLinesMax = 200;
/** The debounce delay of the search field. */
const debounceMs = 400;
/** Scrolling further than this from the end pauses following. */
const followTolerancePx = 8;
const contextChoices = [0, 2, 5, 10, 30];

interface Props {
  readonly title: string;
  /** The `id` of a stack is its name. */
  readonly source: LogSource;
  readonly taskCount: number;
  /** Display names by task ID. Other tasks use the name reported by their node. */
  readonly names?: ReadonlyMap<string, string>;
  /** Unix time in seconds. Any change reloads the log, so `since` must be stable between renders. */
  readonly range?: { readonly since: number; readonly until: number | undefined };
}

/** A log viewer with server-side search. Follows new output, and pauses when the user scrolls up. */
export function Logs({ title, source, taskCount, names, range }: Props) {
  const [tail] = useState(tailPerTask(taskCount));
  const [filter, setFilter] = useState("");
  const [isLiteral, setLiteral] = useState(true);
  const typed = logPattern(filter, { isLiteral, ignoresCase: true }) || undefined;
  const grep = useDebounced(typed);
  const [context, setContext] = useState(0);
  const around = (grep && context) || undefined;
  const query = {
    tail,
    grep,
    before: around,
    after: around,
    since: range?.since,
    until: range?.until,
  };
  const log = useLog(source, query);
  const [pausedLines, setPausedLines] = useState<readonly LogLine[]>();
  useEffect(() => setPausedLines(undefined), [typed, grep, around, query.since, query.until]);
  const { lines } = log;
  const shown = pausedLines ?? lines.slice(-followedLinesMax);
  const view = useRef<HTMLDivElement>(null);
  const fromEnd = useRef(0);
  // Scroll to the end for new lines. Pausing renders more lines, so keep the distance from the end then.
  useLayoutEffect(() => {
    const box = view.current;
    if (box === null) return;
    // Not all browsers make scrollable elements keyboard-focusable by default.
    box.tabIndex = 0;
    box.scrollTop = box.scrollHeight - box.clientHeight - (pausedLines ? fromEnd.current : 0);
  }, [pausedLines ?? lines, pausedLines]);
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
      {typed && (
        <select
          aria-label="Lines around each match"
          value={context}
          onChange={(event) => setContext(Number(event.currentTarget.value))}
        >
          {contextChoices.map((count) => (
            <option key={count} value={count}>
              {count === 0 ? "Only matches" : `${count} lines around`}
            </option>
          ))}
        </select>
      )}
      <label>
        <input
          type="checkbox"
          checked={!pausedLines}
          onChange={() => setPausedLines(pausedLines ? undefined : lines)}
        />{" "}
        Follow
      </label>
    </>
  );
  const todayPrefix = localTime(Date.now()).slice(0, "YYYY-MM-DD ".length);
  const zone = zoneName(range?.until ? range.until * 1000 : Date.now());
  // The date is omitted for today, and the zone unless it differs from the one in the footer.
  const timeOf = (atMs: number): string => {
    const zoneSuffix = zoneName(atMs) === zone ? "" : ` ${zoneName(atMs)}`;
    return localTime(atMs).replace(todayPrefix, "") + zoneSuffix;
  };
  return (
    <Card title={title} actions={actions}>
      <ErrorNotice error={log.error} />
      <div
        class="log mono"
        role="log"
        aria-label="Lines"
        aria-live="off"
        ref={view}
        onScroll={({ currentTarget: box }) => {
          fromEnd.current = box.scrollHeight - box.clientHeight - box.scrollTop;
          if (!pausedLines && fromEnd.current > followTolerancePx) setPausedLines(lines);
        }}
      >
        {shown.map((line) => (
          <div key={line.key} class={line.Stream === "stderr" ? "stderr" : undefined}>
            <span class="muted" title={`${line.Time} ${line.Stream}`}>
              {timeOf(Date.parse(line.Time))} {names?.get(line.TaskID) ?? defaultTaskName(line)}
            </span>{" "}
            {around && !line.IsContext ? <mark>{line.Text}</mark> : line.Text}
          </div>
        ))}
        {shown.length === 0 && <div class="muted">{emptyText(log, query)}</div>}
      </div>
      <p class="muted log-note">
        {lines.length > 0 && extentText(log, query)} Times are in {zone}.
      </p>
    </Card>
  );
}

function useDebounced<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), debounceMs);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

/** The name of a global service's task contains its node's ID, which is shortened here. */
function defaultTaskName({ Task, TaskID, NodeID }: LogLine): string {
  return Task.replace(NodeID, NodeID.slice(0, 12)) || TaskID.slice(0, 12);
}

function emptyText({ isReading, error }: LogState, { grep, since }: LogViewQuery): string {
  if (isReading) return grep ? "Searching…" : "Reading…";
  if (error !== undefined) return "No line has arrived.";
  if (since === undefined) return grep ? "No line matches." : "There is no output yet.";
  return `${grep ? "No line matches" : "There is no output"} in this range of time.`;
}

function extentText({ isReading, lines }: LogState, { grep, tail }: LogViewQuery): string {
  if (isReading) return "The nodes are still reading.";
  const { length } = lines.filter(({ IsContext }) => !IsContext);
  if (length >= tail || lines.length >= linesMax)
    return "Earlier lines may be left out; narrow the time or the search.";
  if (!grep) return "";
  return length === 1 ? "1 line matches." : `${length} lines match.`;
}
