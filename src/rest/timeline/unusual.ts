import { type Measure, measures } from "../../api/syntax/measures.ts";
import type { MeanAndPeakJson, SubjectCurvesJson, UnusualJson } from "../../api/wire/history.ts";
import type { CurveJson } from "../../api/wire/metrics.ts";
import { type Rule, rules } from "./rules.ts";
import { type Run, runsOf } from "./runs.ts";
import { known, type UsualRange, usualRange } from "./usual-range.ts";

const lastingSteps = 3;
/** A figure that comes and goes more often gets fewer and longer times. */
const runsMax = 4;

interface Episode extends Run {
  readonly usual: number | null;
  readonly extreme: number;
  readonly extremeAt: number;
}

/** Pure: the times in which figures of a subject were outside their usual range. */
export function unusualOf(
  { Curves, ...Subject }: SubjectCurvesJson,
  times: readonly number[],
  earlier: SubjectCurvesJson["Curves"] = {},
): UnusualJson[] {
  return (Object.keys(Curves) as Measure[]).flatMap((Measure) => {
    const [rule, curve] = [rules[Subject.Kind][Measure], Curves[Measure]];
    if (rule === undefined || curve === undefined) return [];
    // What a service needs does not show before it runs.
    const means = curve.Mean.filter((_, index) => (Curves.tasks?.Mean[index] ?? 1) >= 1);
    const range = usualRange(rule, means, earlier[Measure]);
    const episodes =
      measures[Measure].unit === "count"
        ? counted(curve.Mean)
        : [...rises(rule, curve, range), ...falls(curve.Mean, range)];
    // The last two steps may not have been measured yet.
    const isOpen = (last: number) =>
      last + 3 >= times.length && known(curve.Mean.slice(last + 1)).length === 0;
    return episodes.map(({ first, last, usual, extreme, extremeAt }) => ({
      Subject,
      Measure,
      From: times[first] ?? 0,
      To: isOpen(last) ? null : (times[last + 1] ?? null),
      ...(!isOpen(last) && curve.Mean[last + 1] === null && { IsCutOff: true }),
      Usual: usual,
      Extreme: extreme,
      ExtremeAt: times[extremeAt] ?? 0,
    }));
  });
}

function counted(sums: CurveJson): Episode[] {
  return fewRuns(sums.map((sum) => (sum ?? 0) > 0)).map((run) => ({
    ...run,
    usual: 0,
    extreme: valuesIn(sums, run).reduce((total, sum) => total + sum, 0),
    extremeAt: run.last,
  }));
}

function rises(rule: Rule, { Mean, Peak }: MeanAndPeakJson, range: UsualRange): Episode[] {
  const { always = Infinity, isLevel } = rule;
  const peakMax = isLevel ? Math.min(range.peakMax, always) : range.peakMax;
  const isHigh = lasting(Mean.map((mean) => (mean ?? 0) > Math.min(range.meanMax, always)));
  const usual = (range.value ?? 0) >= always ? null : range.value;
  const marks = Peak.map((peak, index) => isHigh[index] === true || (peak ?? 0) > peakMax);
  return fewRuns(acrossGaps(marks, Mean)).map((run) => {
    const extreme = Math.max(...valuesIn(Peak, run));
    const first = isLevel ? startOfRise(Mean, run.first) : run.first;
    return { first, last: run.last, usual, extreme, extremeAt: Peak.indexOf(extreme, run.first) };
  });
}

function falls(means: CurveJson, { meanMin, value }: UsualRange): Episode[] {
  return fewRuns(lasting(means.map((mean) => mean !== null && mean < meanMin))).map((run) => {
    const extreme = Math.min(...valuesIn(means, run));
    const usual = Math.max(value ?? 0, 4 * meanMin);
    return { ...run, usual, extreme, extremeAt: means.indexOf(extreme, run.first) };
  });
}

// A leak began long before it crossed a bound. The steps before count while they rise at a tenth of its pace or more.
function startOfRise(means: CurveJson, crossing: number): number {
  const riseAt = (index: number) => (means[index] ?? Number.NaN) - (means[index - 1] ?? Number.NaN);
  const riseMin = Math.max(0, riseAt(crossing) / 10);
  let first = crossing;
  while (riseAt(first - 1) > riseMin) first -= 1;
  return first;
}

// A figure that is high on both sides of a gap has not risen a second time.
function acrossGaps(marks: readonly boolean[], means: CurveJson): boolean[] {
  const joined = [...marks];
  for (const { first, last } of runsOf(means.map((mean) => mean === null)))
    if (marks[first - 1] && marks[last + 1]) joined.fill(true, first, last + 1);
  return joined;
}

function lasting(marks: readonly boolean[]): boolean[] {
  const kept = marks.map(() => false);
  for (const { first, last } of runsOf(marks))
    if (last - first + 1 >= lastingSteps) kept.fill(true, first, last + 1);
  return kept;
}

function fewRuns(marks: readonly boolean[], pauseMax = lastingSteps): Run[] {
  const runs = runsOf(marks, pauseMax);
  return runs.length <= runsMax ? runs : fewRuns(marks, 2 * pauseMax);
}

function valuesIn(curve: CurveJson, { first, last }: Run): number[] {
  return known(curve.slice(first, last + 1));
}
