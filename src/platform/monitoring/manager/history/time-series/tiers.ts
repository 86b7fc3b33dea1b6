import type { TableName, TimeRange } from "../store/tables.ts";

export interface Tier {
  readonly table: TableName;
  readonly stepMs: number;
}

/**
 * The downsampling tiers. Each step is a multiple of the previous one. The first tier stores raw readings, and its step
 * only applies to queries.
 */
export const tiers = [
  { table: "readings", stepMs: 10_000 },
  { table: "curves-1m", stepMs: 60_000 },
  { table: "curves-5m", stepMs: 300_000 },
  { table: "curves-30m", stepMs: 1_800_000 },
  { table: "curves-2h", stepMs: 7_200_000 },
  { table: "curves-12h", stepMs: 43_200_000 },
] as const satisfies readonly Tier[];

const dayMs = 86_400_000;
/** The step sizes below one day that queries can return. Each merges at most six rows of a tier. */
const roundStepsMs = [
  ...[10, 20, 30].map((seconds) => seconds * 1_000),
  ...[1, 2, 3, 5, 10, 15, 20, 30, 60, 120, 240, 360, 480, 720].map((minutes) => minutes * 60_000),
];

export interface Steps {
  readonly startMs: number;
  readonly stepMs: number;
  readonly steps: number;
}

export function stepStartMs(timeMs: number, stepMs: number): number {
  return Math.floor(timeMs / stepMs) * stepMs;
}

/**
 * Picks the smallest round step of at least `stepMsMin` that covers the range in at most `points` steps. Times must not
 * be negative.
 */
export function planSteps(
  { sinceMs, untilMs }: TimeRange,
  points: number,
  stepMsMin: number,
): Steps {
  for (let index = 0; ; index += 1) {
    // Beyond the listed steps, continue with 1, 2, 4, ... days.
    const stepMs = roundStepsMs[index] ?? dayMs * 2 ** (index - roundStepsMs.length);
    const startMs = stepStartMs(sinceMs, stepMs);
    const steps = Math.max(1, Math.ceil((untilMs - startMs) / stepMs));
    if (stepMs >= stepMsMin && steps <= points) return { startMs, stepMs, steps };
  }
}
