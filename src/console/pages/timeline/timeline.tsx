import { Fragment } from "preact";
import { isMetricRow, shownRows } from "./shown-rows.ts";
import "./timeline.css";
import { useMemo, useState } from "preact/hooks";
import type { TimelineJson } from "../../../api/wire/history.ts";
import { isNotFound } from "../../../client/routes/api-error.ts";
import { type TimelineRow, timelineRows } from "../../../client/timeline/rows.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { rangeHref } from "../navigation/location.ts";
import { type Period, zoomedTo } from "../navigation/range.ts";
import { clockText } from "../time/clock.ts";
import { useInRange } from "../time/use-range.ts";

type Scope = Partial<Record<"stack" | "service" | "node", string>>;

/** Clicking a row's time zooms to this many seconds before and after it. */
const aroundSeconds = 600;
const tones: Readonly<Record<string, string>> = {
  release: "good",
  job: "good",
  metric: "busy",
  gap: "idle",
};

export function useTimeline(scope: Scope) {
  return useInRange(readTimeline, scope);
}

/** The timeline of a stack, service or node, selected by name, as in `skep timeline`. */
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

/** Lists changes and failures, followed by metric anomalies and gaps in the metrics. */
export function Timeline({ read, matches = () => true }: Props) {
  const { value } = read;
  const all = useMemo(() => (value ? timelineRows(value, clockText) : []), [value]);
  // The selected kind of row; "" for all.
  const [chosen, choose] = useState("");
  const kinds = [...new Set(["", chosen, ...all.map(({ kind }) => kind)])].sort((a, b) =>
    a.localeCompare(b),
  );
  const matching = shownRows(all, chosen).filter(({ kind, text, user }) =>
    matches(kind, text, user),
  );
  const { rows, more } = useFirstRows(matching, 200);
  const firstMetricRow = rows.find(isMetricRow);
  const hasSeveralKinds = kinds.filter((kind) => kind !== "").length > 1;
  return (
    <>
      <LoadError of={read} />
      {(hasSeveralKinds || chosen !== "") && (
        <fieldset class="kinds" aria-label="Kind of entries">
          {kinds.map((kind) => (
            <button
              key={kind}
              type="button"
              aria-pressed={kind === chosen}
              onClick={() => choose(kind)}
            >
              {kind || "all"}
            </button>
          ))}
        </fieldset>
      )}
      {rows.length > 0 && (
        <ol class="timeline" aria-busy={read.isStale}>
          {rows.map((row) => (
            <Fragment key={`${row.time} ${row.text}`}>
              {row === firstMetricRow && <li class="caption">Unusual metrics and gaps</li>}
              <Row {...row} />
            </Fragment>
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
        <p class="hint">Some earlier entries did not fit; choose a shorter range.</p>
      )}
      {value && value.OmittedUnusual > 0 && (
        <p class="hint">Unusual metrics that did not fit: {value.OmittedUnusual}.</p>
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

async function readTimeline(query: Scope & Period): Promise<TimelineJson> {
  try {
    return await api.swarm.timeline(query);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    // Treat a 404 as an empty timeline, since the page already reports the missing object.
    return {
      Entries: [],
      HasEarlier: false,
      Unusual: [],
      OmittedUnusual: 0,
      Gaps: [],
      StepSeconds: 0,
    };
  }
}
