import "./timeline.css";
import { useMemo } from "preact/hooks";
import { type TimelineRow, timelineRows } from "../../client/timeline/rows.ts";
import { api } from "../api/daemon.ts";
import { Card } from "../components/page.tsx";
import { ReadProblem } from "../components/read-problem.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { rangeHref } from "../shell/location.ts";
import { clockText } from "../time/clock.ts";
import { zoomedTo } from "../time/range.ts";
import { useInRange } from "../time/use-range.ts";

type Scope = Partial<Record<"stack" | "service" | "node", string>>;

/** A row's time leads to the range that reaches this far to both sides. */
const aroundSeconds = 600;
const tones: Readonly<Record<string, string>> = {
  release: "good",
  job: "good",
  figure: "busy",
  gap: "idle",
};

export function useTimeline(scope: Scope) {
  return useInRange(api.swarm.timeline, scope);
}

/** What `skep timeline` prints of a stack, service or node, which are given by name. */
export function TimelineCard(scope: Scope) {
  return (
    <Card title="Timeline">
      <Timeline read={useTimeline(scope)} />
    </Card>
  );
}

interface Props {
  readonly read: ReturnType<typeof useTimeline>;
  readonly matches?: (...texts: string[]) => boolean;
}

/** The journal with the unusual figures and the gaps, newest first. */
export function Timeline({ read, matches = () => true }: Props) {
  const { value } = read;
  const all = useMemo(() => (value ? timelineRows(value, clockText).reverse() : []), [value]);
  const matching = all.filter(({ kind, text, user }) => matches(kind, text, user));
  const { rows, more } = useFirstRows(matching, 200);
  return (
    <>
      <ReadProblem of={read} />
      {rows.length > 0 && (
        <ol class="timeline" aria-busy={read.isStale}>
          {rows.map((row) => (
            <Row key={`${row.time} ${row.text}`} {...row} />
          ))}
        </ol>
      )}
      {more}
      {value && rows.length === 0 && (
        <p class="muted">
          {all.length > 0 ? "No row matches the filter." : "Nothing is recorded for this time."}
        </p>
      )}
      {value?.HasEarlier && (
        <p class="hint">
          Entries before {clockText(value.Entries[0]?.Time ?? 0)} did not fit. Choose a range that
          ends there.
        </p>
      )}
      {value && value.OmittedUnusual > 0 && (
        <p class="hint">Unusual figures that did not fit: {value.OmittedUnusual}.</p>
      )}
    </>
  );
}

function Row({ time, kind, text, user, isFault }: TimelineRow) {
  const around = rangeHref(zoomedTo(time - aroundSeconds, time + aroundSeconds));
  return (
    <li>
      <a class="muted" href={around} title="Show the minutes around this time">
        <time dateTime={new Date(time * 1000).toISOString()}>{clockText(time)}</time>
      </a>{" "}
      <span class="status muted">
        <span class={`mark ${isFault ? "bad" : (tones[kind] ?? "change")}`} />
        {kind}
      </span>{" "}
      <p>
        {text} {user && <span class="tag">by {user}</span>}
      </p>
    </li>
  );
}
