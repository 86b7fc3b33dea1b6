import type { Ref } from "../../client/routes/api.ts";
import "./logs.css";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Card, Problem } from "../components/page.tsx";
import { type LogLine, linesMax } from "./log-buffer.ts";
import { useLog } from "./use-log.ts";

/** While the view follows, it draws only the newest lines, because a busy log replaces all of them each time. */
const followedLinesMax = 200;
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

interface Props {
  readonly title: string;
  readonly source: Ref<"services" | "tasks">;
  readonly tty: boolean;
  /** The names of the tasks that write the log, by ID. */
  readonly names: ReadonlyMap<string, string>;
}

/** A log that follows its end, and stands still while the user has scrolled up. */
export function Logs({ title, source, tty, names }: Props) {
  const [tail] = useState(Math.ceil(linesMax / Math.max(4, names.size)));
  const { lines, error } = useLog(source, tty, tail);
  const [held, setHeld] = useState<readonly LogLine[]>();
  const [filter, setFilter] = useState("");
  const view = useRef<HTMLDivElement>(null);
  const fromEnd = useRef(0);
  const matching = (held ?? lines).filter(({ text }) =>
    text.toLowerCase().includes(filter.toLowerCase()),
  );
  useLayoutEffect(() => {
    const box = view.current;
    if (box === null) return;
    // Only some browsers let the keyboard reach a scrolling element by themselves.
    box.tabIndex = 0;
    box.scrollTop = box.scrollHeight - box.clientHeight - (held ? fromEnd.current : 0);
  }, [held ?? lines, held, filter]);
  const actions = (
    <>
      <input
        type="search"
        aria-label="Filter the log"
        placeholder="Filter"
        onInput={(event) => setFilter(event.currentTarget.value)}
      />
      <label>
        <input type="checkbox" checked={!held} onChange={() => setHeld(held ? undefined : lines)} />{" "}
        Follow
      </label>
    </>
  );
  return (
    <Card title={title} actions={actions}>
      <Problem error={error} />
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
        {matching
          .slice(held ? 0 : -followedLinesMax)
          .map(({ key, time, taskId, isStderr, text }) => (
            <div key={key} class={isStderr ? "stderr" : undefined}>
              <span class="muted" title={`${time} ${isStderr ? "stderr" : "stdout"}`}>
                {clock.format(Date.parse(time) || 0)} {names.get(taskId) ?? taskId.slice(0, 12)}
              </span>{" "}
              {text}
            </div>
          ))}
        {matching.length === 0 && (
          <div class="muted">{filter ? "No line matches." : "There is no output yet."}</div>
        )}
      </div>
    </Card>
  );
}
