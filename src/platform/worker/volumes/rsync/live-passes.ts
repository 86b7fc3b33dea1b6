import { type PassOptions, runPass } from "./pass.ts";

/** A pass that is this short leaves little for the next one. */
const shortMs = 3_000;
/** A volume may change faster than it can be copied. */
const passesMax = 6;

/** Pure: whether another live pass would shorten the last one, given how long those so far have taken. */
function needsAnotherPass(durationsMs: readonly number[]): boolean {
  const [before = Infinity, last] = [durationsMs.at(-2), durationsMs.at(-1)];
  if (last === undefined) return true;
  return last > shortMs && last < 0.7 * before && durationsMs.length < passesMax;
}

/** Runs live passes until one is short, or they stop getting shorter. `afterPass` counts as part of each. */
export async function copyWhileLive(
  options: Omit<PassOptions, "isLive">,
  afterPass: () => Promise<void> = async () => {},
): Promise<void> {
  const durationsMs: number[] = [];
  while (needsAnotherPass(durationsMs)) {
    const startMs = options.clock.monotonic();
    await runPass({ ...options, isLive: true });
    await afterPass();
    durationsMs.push(options.clock.monotonic() - startMs);
  }
}
