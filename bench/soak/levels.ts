import { median } from "../median.ts";

/** A figure has levelled off if it is at most so much higher in the last third of a run than in the middle one. */
export const growthMax = 1.1;

/** A series of samples in the three thirds of a run. */
export interface Levels {
  readonly thirds: readonly number[];
  readonly hasLevelledOff: boolean;
}

/** Disk use rises and falls with each collection, so its peaks are compared. Memory is compared by its medians. */
export function levelsOf(samples: readonly number[], by: "peak" | "median"): Levels {
  const thirds = [0, 1, 2].map((third) => {
    const part = samples.slice((third * samples.length) / 3, ((third + 1) * samples.length) / 3);
    return by === "peak" ? Math.max(...part) : median(part);
  });
  const [, middle = Number.NaN, last = Number.NaN] = thirds;
  return { thirds, hasLevelledOff: last <= middle * growthMax };
}
