import "uplot/dist/uPlot.min.css";
import "./metrics.css";
import { useMemo } from "preact/hooks";
import type { JournalJson } from "../../api/wire/history.ts";
import { api } from "../api/daemon.ts";
import { Card, Empty } from "../components/page.tsx";
import { ReadProblem } from "../components/read-problem.tsx";
import { stepText } from "../time/clock.ts";
import { useInRange } from "../time/use-range.ts";
import { Chart } from "./chart.tsx";
import { chartOf, type Limits } from "./lines.ts";
import { markGroups } from "./mark-groups.ts";
import { Marks } from "./marks.tsx";
import type { Panel } from "./panels.ts";
import { type CurveSource, readCurves } from "./read-curves.ts";

interface Props {
  readonly title?: string;
  readonly source: CurveSource;
  readonly panels: readonly Panel[];
  readonly marks: JournalJson | undefined;
  readonly limits?: Limits;
  readonly note?: string;
}

/** The card says so if a range has more entries. */
const marksMax = 2000;

/** The journal's entries for the marks of curves. Charts are useful without them, so errors are not shown. */
export function useMarks(scope: Partial<Record<"stack" | "service" | "volume", string>>) {
  return useInRange(api.swarm.journal, { ...scope, limit: marksMax }).value;
}

/** A card with charts for the page's range of time. */
export function Charts({ title = "Metrics", source, panels, marks, limits = {}, note }: Props) {
  const measures = new Set(panels.flatMap(({ lines }) => lines.map(([measure]) => measure)));
  const read = useInRange(readCurves, { ...source, measures: [...measures].join() });
  const { value } = read;
  // The page is rendered at each change of the cluster, which Preact skips for identical elements.
  const charts = useMemo(() => {
    if (value === undefined) return [];
    const { Times, StepSeconds, Subjects } = value;
    const end = (Times.at(-1) ?? 0) + StepSeconds;
    const groups = markGroups(marks?.Entries ?? [], Times[0] ?? 0, end);
    const prefix = source.stack ? `${source.stack}_` : "";
    return panels
      .flatMap((panel) => chartOf(panel, Subjects, { limits, prefix }) ?? [])
      .map((content, at) => (
        <Chart
          key={content.title}
          content={content}
          times={[...Times, end]}
          marks={<Marks groups={groups} takesTab={at === 0} />}
        />
      ));
  }, [value, marks]);
  const notes = [
    charts.length > 0 && note,
    value?.note,
    value?.OmittedSubjects && `The metrics of ${value.OmittedSubjects} more did not fit.`,
    marks?.HasEarlier && "Some earlier marks did not fit; choose a shorter range.",
  ].filter(Boolean);
  const help = value && charts.length > 0 && (
    <span class="hint">
      Means of {stepText(value.StepSeconds)}, shaded up to the peaks.
      <span class="wide-only"> Drag to zoom.</span>
    </span>
  );
  return (
    <Card title={title} actions={help}>
      <ReadProblem of={read} />
      {charts.length > 0 && (
        <div class="charts" aria-busy={read.isStale}>
          {charts}
        </div>
      )}
      {charts.length === 0 && read.error === undefined && (
        <Empty>
          {read.isStale ? "Reading the metrics…" : "Nothing was measured in this time."}
        </Empty>
      )}
      {notes.length > 0 && <p class="hint">{notes.join(" ")}</p>}
    </Card>
  );
}
