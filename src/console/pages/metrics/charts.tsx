import "uplot/dist/uPlot.min.css";
import "./metrics.css";
import { useContext, useMemo } from "preact/hooks";
import type { JournalJson } from "../../../api/wire/history.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty } from "../components/page.tsx";
import { KnownRights } from "../state/use-allowed.ts";
import type { Polled } from "../state/use-polled.ts";
import { stepText } from "../time/clock.ts";
import { useInRange } from "../time/use-range.ts";
import { Chart } from "./chart.tsx";
import { emptyChartsText } from "./empty-text.ts";
import { chartOf, type Limits } from "./lines.ts";
import { markGroups } from "./mark-groups.ts";
import { Marks } from "./marks.tsx";
import type { Panel } from "./panels.ts";
import { readTimeSeries, type TimeSeriesSource } from "./read-time-series.ts";

interface Props {
  readonly title?: string;
  readonly source: TimeSeriesSource;
  readonly panels: readonly Panel[];
  readonly marks: LoadedMarks;
  readonly limits?: Limits;
  readonly note?: string;
}

/** The maximum number of journal entries to load. The card shows a note if there are more. */
const marksMax = 2000;

type LoadedMarks = Pick<Polled<JournalJson>, "value" | "error">;

/** Loads the journal entries (releases, failures and so on) that annotate the charts. */
export function useMarks(scope: Partial<Record<"stack" | "service" | "volume", string>>) {
  return useInRange(api.swarm.journal, { ...scope, limit: marksMax });
}

/** A card of charts for the page's time range. */
export function Charts({ title = "Metrics", source, panels, marks, limits = {}, note }: Props) {
  const metrics = new Set(panels.flatMap(({ lines }) => lines.map(([metric]) => metric)));
  const result = useInRange(readTimeSeries, { ...source, measures: [...metrics].join() });
  const { value } = result;
  const rights = useContext(KnownRights);
  // The page re-renders on every cluster change. Memoizing the elements lets Preact skip the charts.
  const charts = useMemo(() => {
    if (value === undefined) return [];
    const { Times, StepSeconds, Subjects } = value;
    const end = (Times.at(-1) ?? 0) + StepSeconds;
    const groups = markGroups(marks.value?.Entries ?? [], Times[0] ?? 0, end);
    const prefix = source.stack ? `${source.stack}_` : "";
    return panels
      .flatMap((panel) => chartOf(panel, Subjects, { limits, prefix }) ?? [])
      .map((content, index) => (
        <Chart
          key={content.title}
          content={content}
          times={[...Times, end]}
          marks={<Marks groups={groups} isTabbable={index === 0} />}
        />
      ));
  }, [value, marks.value]);
  const notes = [
    charts.length > 0 && note,
    value?.note,
    value?.OmittedSubjects && `The metrics of ${value.OmittedSubjects} more did not fit.`,
    charts.length > 0 && marks.error && `Marks may be missing: ${marks.error}`,
    marks.value?.HasEarlier && "Some earlier marks did not fit; choose a shorter range.",
  ].filter(Boolean);
  const help = value && charts.length > 0 && (
    <span class="hint">
      Means of {stepText(value.StepSeconds)}, shaded up to the peaks.
      <span class="wide-only"> Drag to zoom.</span>
    </span>
  );
  return (
    <Card title={title} actions={help}>
      <LoadError of={result} />
      {charts.length > 0 && (
        <div class="charts" aria-busy={result.isStale}>
          {charts}
        </div>
      )}
      {charts.length === 0 && result.error === undefined && (
        <Empty>{result.isStale ? "Reading the metrics…" : emptyChartsText(source, rights)}</Empty>
      )}
      {notes.length > 0 && <p class="hint">{notes.join(" ")}</p>}
    </Card>
  );
}
