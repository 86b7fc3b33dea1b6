import {
  type MetricName,
  metricDefinitions,
  type Unit,
} from "../../../api/syntax/metric-definitions.ts";
import type { SubjectTimeSeriesJson } from "../../../api/wire/history.ts";
import type { TimeSeriesJson } from "../../../api/wire/metrics.ts";
import type { Panel } from "./panels.ts";

export interface Line {
  readonly name: string;
  /** The name of a CSS variable. */
  readonly colour: string;
  readonly mean: TimeSeriesJson;
  /** Absent for limits, which are dashed, and for counts. */
  readonly peak?: TimeSeriesJson;
}

export interface ChartContent {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly Line[];
  /** The number of lines with lower peaks that did not fit. */
  readonly omitted: number;
}

/** Per-task resource limits, by metric. */
export type Limits = Readonly<Partial<Record<MetricName, number>>>;

/** The number of line colours in the theme. */
const linesMax = 6;

/**
 * Builds a panel's chart from the time series of its subjects (services, nodes, volumes or routes). Undefined if there
 * is no data. `prefix` is stripped from names.
 */
export function chartOf(
  { title, kind, lines: metrics, hideIfZero }: Panel,
  all: readonly SubjectTimeSeriesJson[],
  { limits = {}, prefix = "" }: { readonly limits?: Limits; readonly prefix?: string } = {},
): ChartContent | undefined {
  const subjects = all
    .filter(({ Kind }) => Kind === kind)
    .sort((a, b) => a.Name.localeCompare(b.Name));
  // `Curves` is the API's name for the time series, by metric.
  const found = subjects.flatMap(({ Name, Curves }, subjectIndex) =>
    metrics.flatMap(([metric, label], metricIndex) => {
      const series = Curves[metric];
      const top = series && highest(series.Peak);
      if (series === undefined || top === undefined || (hideIfZero && top === 0)) return [];
      const name = label || (Name.startsWith(prefix) ? Name.slice(prefix.length) : Name);
      const isFault = metric === "errors" || metric === "memoryKills";
      return {
        ...series,
        metric,
        name,
        top,
        isFault,
        colourIndex: subjectIndex + metricIndex,
      };
    }),
  );
  const metric = found[0]?.metric;
  if (metric === undefined) return undefined;
  const { unit } = metricDefinitions[metric];
  // With several subjects, hide the ones that are always zero.
  const nonZero = found.filter(({ top }) => top > 0);
  const relevant = subjects.length > 1 && nonZero.length > 0 ? nonZero : found;
  const highestLines = relevant.toSorted((a, b) => b.top - a.top).slice(0, linesMax);
  // The fault line with the highest peak is red. Beside other metrics, it is red even while it is zero.
  const worst = highestLines.find(({ isFault, top }) => isFault && (top > 0 || metrics.length > 1));
  // A subject keeps its colour across charts if there are enough colours.
  const hasStableColours = subjects.length <= linesMax;
  const lines = found
    .filter((line) => highestLines.includes(line))
    .map(({ name, Mean, Peak, colourIndex }, index): Line => {
      const paletteIndex = hasStableColours ? colourIndex % linesMax : index;
      const colour = name === worst?.name ? "--bad" : `--curve-${paletteIndex}`;
      return { name, colour, mean: Mean, ...(unit !== "count" && { peak: Peak }) };
    });
  const omitted = relevant.length - lines.length;
  const limit = limits[metric];
  const tasks = subjects[0]?.Curves.tasks?.Peak;
  if (limit && tasks) {
    // The series are summed over all tasks, so multiply the limit by the task count.
    const mean = tasks.map((count) => (count ? count * limit : null));
    lines.push({ name: "present limit", colour: "--bad", mean });
  }
  return { title, unit, lines, omitted };
}

/** The maximum of a series, ignoring gaps. */
export function highest(series: TimeSeriesJson): number | undefined {
  const values = series.filter((value) => value !== null);
  return values.length === 0 ? undefined : Math.max(...values);
}

/** The sum of a series, ignoring gaps. */
export function total(series: TimeSeriesJson): number {
  return series.reduce<number>((sum, value) => sum + (value ?? 0), 0);
}

/** The current value. Looks back three steps, as the newest may not be sampled yet; going further would hide a gap. */
export function latest(series: TimeSeriesJson): number | undefined {
  return series.slice(-3).findLast((value) => value !== null);
}

/** The indexes of points with a gap on both sides, which must be drawn as dots to be visible. */
export function isolatedPoints(series: ArrayLike<number | null | undefined>): number[] {
  const has = (index: number) => typeof series[index] === "number";
  return Array.from(series, (_, index) => index).filter(
    (index) => has(index) && !has(index - 1) && !has(index + 1),
  );
}
