import { type Measure, measures, type Unit } from "../../api/syntax/measures.ts";
import type { SubjectCurvesJson } from "../../api/wire/history.ts";
import type { CurveJson } from "../../api/wire/metrics.ts";
import type { Panel } from "./panels.ts";

export interface Line {
  readonly name: string;
  /** A variable of the theme. */
  readonly colour: string;
  readonly mean: CurveJson;
  /** Absent for limits, which are dashed, and for counts. */
  readonly peak?: CurveJson;
}

export interface ChartContent {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly Line[];
  /** How many lower lines found no room. */
  readonly omitted: number;
}

/** The limits of one task. */
export type Limits = Readonly<Partial<Record<Measure, number>>>;

/** As many as the theme has colours. */
const linesMax = 6;

/** Pure: the content of a panel, if it has any. Names are shown without `prefix`. */
export function chartOf(
  { title, kind, lines: wanted, isRare }: Panel,
  all: readonly SubjectCurvesJson[],
  { limits = {}, prefix = "" }: { readonly limits?: Limits; readonly prefix?: string } = {},
): ChartContent | undefined {
  const subjects = all
    .filter(({ Kind }) => Kind === kind)
    .sort((a, b) => a.Name.localeCompare(b.Name));
  const found = subjects.flatMap(({ Name, Curves }, subjectAt) =>
    wanted.flatMap(([measure, label], measureAt) => {
      const curves = Curves[measure];
      const top = curves && highest(curves.Peak);
      if (curves === undefined || top === undefined || (isRare && top === 0)) return [];
      const name = label || (Name.startsWith(prefix) ? Name.slice(prefix.length) : Name);
      const isFault = measure === "errors" || measure === "memoryKills";
      return { ...curves, measure, name, top, isFault, place: subjectAt + measureAt };
    }),
  );
  const measure = found[0]?.measure;
  if (measure === undefined) return undefined;
  const { unit } = measures[measure];
  // Among several subjects, an idle one says nothing.
  const busy = found.filter(({ top }) => top > 0);
  const telling = subjects.length > 1 && busy.length > 0 ? busy : found;
  const highestLines = telling.toSorted((a, b) => b.top - a.top).slice(0, linesMax);
  const worst = highestLines.find(({ isFault, top }) => isFault && (top > 0 || wanted.length > 1));
  const lines = found
    .filter((line) => highestLines.includes(line))
    .map(
      ({ name, Mean, Peak, place }, at): Line => ({
        name,
        // While the colours suffice, a subject has the same one in all charts, unless it has the most faults.
        colour:
          name === worst?.name
            ? "--bad"
            : `--curve-${subjects.length > linesMax ? at : place % linesMax}`,
        mean: Mean,
        ...(unit !== "count" && { peak: Peak }),
      }),
    );
  const omitted = telling.length - lines.length;
  const limit = limits[measure];
  const tasks = subjects[0]?.Curves.tasks?.Peak;
  if (limit && tasks) {
    // The curves are sums, so the limit is that of all tasks together.
    const mean = tasks.map((count) => (count ? count * limit : null));
    lines.push({ name: "present limit", colour: "--bad", mean });
  }
  return { title, unit, lines, omitted };
}

/** Pure. */
export function highest(curve: CurveJson): number | undefined {
  const values = curve.filter((value) => value !== null);
  return values.length === 0 ? undefined : Math.max(...values);
}

/** Pure. */
export function total(curve: CurveJson): number {
  return curve.reduce<number>((sum, value) => sum + (value ?? 0), 0);
}

/** Pure: the value at the end. The last steps may not be measured yet, but an older value would hide a gap. */
export function latest(curve: CurveJson): number | undefined {
  return curve.slice(-3).findLast((value) => value !== null);
}

/** Pure: the steps with a gap on both sides, which no line would show. */
export function loneSteps(curve: ArrayLike<number | null | undefined>): number[] {
  const has = (at: number) => typeof curve[at] === "number";
  return Array.from(curve, (_, at) => at).filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}
