import { type MetricName, metricDefinitions } from "../../api/syntax/metric-definitions.ts";
import type {
  AnomalyJson,
  MeanAndPeakJson,
  SubjectTimeSeriesJson,
} from "../../api/wire/history.ts";
import type { TimeSeriesJson } from "../../api/wire/metrics.ts";
import { type AnomalyRule, anomalyRules } from "./rules.ts";
import { type Run, runsOf } from "./runs.ts";
import { nonNullSamples, type UsualRange, usualRange } from "./usual-range.ts";

/** A mean must stay out of range for this many steps to count. */
const sustainedStepsMin = 3;
/** If a metric flaps more often than this, its episodes are merged into fewer, longer ones. */
const runsMax = 4;

/** A run of anomalous time steps. `extremeAt` is the index of the step with the extreme value. */
interface Episode extends Run {
  readonly usual: number | null;
  readonly extreme: number;
  readonly extremeAt: number;
}

/** Finds the intervals in which the metrics of a service, route, volume or node were outside their usual range. */
export function findAnomalies(
  { Curves, ...Subject }: SubjectTimeSeriesJson,
  times: readonly number[],
  baseline: SubjectTimeSeriesJson["Curves"] = {},
): AnomalyJson[] {
  // `Curves` is the API's name for the time series, by metric.
  return (Object.keys(Curves) as MetricName[]).flatMap((Measure) => {
    const [rule, series] = [anomalyRules[Subject.Kind][Measure], Curves[Measure]];
    if (rule === undefined || series === undefined) return [];
    // Steps in which a service had no running task say nothing about its usual usage. A host is in use without any.
    const tasks = Subject.Kind === "node" ? undefined : Curves.tasks;
    const means = series.Mean.filter((_, index) => (tasks?.Mean[index] ?? 1) >= 1);
    const range = usualRange(rule, means, baseline[Measure]);
    const episodes =
      metricDefinitions[Measure].unit === "count"
        ? findCountEpisodes(series.Mean)
        : [...findRises(rule, series, range), ...findFalls(series.Mean, range)];
    // The last two steps may not have been measured yet.
    const isOngoing = (last: number) =>
      last + 3 >= times.length && nonNullSamples(series.Mean.slice(last + 1)).length === 0;
    return episodes.map(({ first, last, usual, extreme, extremeAt }) => ({
      Subject,
      Measure,
      From: times[first] ?? 0,
      To: isOngoing(last) ? null : (times[last + 1] ?? null),
      // The data ends here, so it is unknown whether the anomaly did.
      ...(!isOngoing(last) && series.Mean[last + 1] === null && { IsCutOff: true }),
      Usual: usual,
      Extreme: extreme,
      ExtremeAt: times[extremeAt] ?? 0,
    }));
  });
}

/** For a metric that counts events, such as OOM kills, any event is an anomaly. The extreme is their total. */
function findCountEpisodes(sums: TimeSeriesJson): Episode[] {
  if (!sums.some(Boolean)) return [];
  return mergeRuns(sums.map((sum) => (sum ?? 0) > 0)).map((run) => ({
    ...run,
    usual: 0,
    extreme: valuesIn(sums, run).reduce((total, sum) => total + sum, 0),
    extremeAt: run.last,
  }));
}

function findRises(
  rule: AnomalyRule,
  { Mean, Peak }: MeanAndPeakJson,
  range: UsualRange,
): Episode[] {
  // `alwaysHigh` is an absolute threshold, regardless of the baseline. A level is a metric that accumulates.
  const { always: alwaysHigh = Infinity, isLevel } = rule;
  const meanMax = Math.min(range.meanMax, alwaysHigh);
  const peakMax = isLevel ? Math.min(range.peakMax, alwaysHigh) : range.peakMax;
  const isUsual = (mean: number | null, index: number) =>
    (mean ?? 0) <= meanMax && (Peak[index] ?? 0) <= peakMax;
  if (Mean.every(isUsual)) return [];
  const isHigh = keepSustained(Mean.map((mean) => (mean ?? 0) > meanMax));
  const isBaselineHigh = (range.value ?? 0) >= alwaysHigh;
  const usual = isBaselineHigh ? null : range.value;
  const marks = Peak.map((peak, index) => isHigh[index] === true || (peak ?? 0) > peakMax);
  return mergeRuns(bridgeGaps(marks, Mean)).map((run) => {
    const extreme = Math.max(...valuesIn(Peak, run));
    const first = isLevel ? startOfRise(Mean, run.first) : run.first;
    return { first, last: run.last, usual, extreme, extremeAt: Peak.indexOf(extreme, run.first) };
  });
}

function findFalls(means: TimeSeriesJson, { meanMin, value }: UsualRange): Episode[] {
  const isLow = (mean: number | null) => mean !== null && mean < meanMin;
  if (!means.some(isLow)) return [];
  return mergeRuns(keepSustained(means.map(isLow))).map((run) => {
    const extreme = Math.min(...valuesIn(means, run));
    // `meanMin` is a quarter of the level from which a fall counts.
    const usual = Math.max(value ?? 0, 4 * meanMin);
    return { ...run, usual, extreme, extremeAt: means.indexOf(extreme, run.first) };
  });
}

// A leak starts long before it crosses the threshold. Walk back while the slope is at least a tenth of that at the
// crossing.
function startOfRise(means: TimeSeriesJson, crossing: number): number {
  const riseAt = (index: number) => (means[index] ?? Number.NaN) - (means[index - 1] ?? Number.NaN);
  const riseMin = Math.max(0, riseAt(crossing) / 10);
  let first = crossing;
  while (riseAt(first - 1) > riseMin) first -= 1;
  return first;
}

// A metric that is high on both sides of a gap in the data counts as one episode.
function bridgeGaps(marks: readonly boolean[], means: TimeSeriesJson): boolean[] {
  const joined = [...marks];
  for (const { first, last } of runsOf(means.map((mean) => mean === null)))
    if (marks[first - 1] && marks[last + 1]) joined.fill(true, first, last + 1);
  return joined;
}

function keepSustained(marks: readonly boolean[]): boolean[] {
  const sustained = marks.map(() => false);
  for (const { first, last } of runsOf(marks))
    if (last - first + 1 >= sustainedStepsMin) sustained.fill(true, first, last + 1);
  return sustained;
}

function mergeRuns(marks: readonly boolean[], gapMax = sustainedStepsMin): Run[] {
  const runs = runsOf(marks, gapMax);
  return runs.length <= runsMax ? runs : mergeRuns(marks, 2 * gapMax);
}

function valuesIn(series: TimeSeriesJson, { first, last }: Run): number[] {
  return nonNullSamples(series.slice(first, last + 1));
}
