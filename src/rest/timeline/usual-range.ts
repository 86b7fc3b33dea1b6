import type { MeanAndPeakJson } from "../../api/wire/history.ts";
import type { CurveJson } from "../../api/wire/metrics.ts";
import type { Rule } from "./rules.ts";

export interface UsualRange {
  /** Null if the figure has been high from its start. */
  readonly value: number | null;
  /** A mean counts if it stays outside of these for several steps, and a peak at once. */
  readonly meanMin: number;
  readonly meanMax: number;
  readonly peakMax: number;
}

/** With fewer steps in the week before, a subject counts as new. */
const earlierStepsMin = 3;
const firstSteps = 3;

/** Pure: what is usual for a figure, judged by the `earlier` week. A new subject is judged by how it began. */
export function usualRange(
  rule: Rule,
  curve: CurveJson,
  earlier: MeanAndPeakJson | undefined,
): UsualRange {
  const above = (value: number) => value * rule.factor + rule.margin;
  const below = (value: number) => (value >= (rule.fallsFrom ?? Infinity) ? value / 4 : 0);
  const [means, peaks] = [known(earlier?.Mean), known(earlier?.Peak)];
  if (means.length >= earlierStepsMin) {
    // The busy hours of each day are usual.
    const share = rule.isLevel ? 0.25 : 0.8;
    return {
      value: quantile(means, Math.min(share, 0.5)),
      meanMin: below(quantile(means, 0.05)),
      meanMax: above(quantile(means, share)),
      peakMax: above(quantile(peaks, share)),
    };
  }
  const all = known(curve);
  const first = all.slice(0, firstSteps);
  // The median alone would take an incident for the usual, once it has lasted half of the time.
  const value = Math.min(quantile(all, 0.5), ...means, quantile(first, rule.warmsUp ? 0.5 : 0));
  const { whenNew = Infinity } = rule;
  if (value >= whenNew) return { value: null, meanMin: 0, meanMax: whenNew, peakMax: whenNew };
  const meanMin = below(quantile(first, 0));
  return { value, meanMin, meanMax: above(value), peakMax: above(value) };
}

export function known(curve: CurveJson = []): number[] {
  return curve.filter((value) => value !== null);
}

function quantile(values: readonly number[], share: number): number {
  return [...values].sort((a, b) => a - b)[Math.floor(share * (values.length - 1))] ?? 0;
}
