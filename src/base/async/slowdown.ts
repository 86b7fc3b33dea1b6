import type { Clock } from "../clock.ts";

const windowMs = 5_000;
/** A process that waits for a processor for less of its time is only busy. */
const starvedShareMin = 0.8;
const slowdownMax = 10;

/** Pure: the slowdown after a window, for this share of which the process was starved. It wears off step by step. */
function nextSlowdown(before: number, starvedShare: number): number {
  const measured = starvedShare < starvedShareMin ? 1 : 1 / Math.max(0, 1 - starvedShare);
  return Math.min(slowdownMax, Math.max(Math.round(measured), before - 1));
}

/** Returns the method `slowdown` for a clock. */
export function slowdownMeter(
  clock: Required<Pick<Clock, "monotonic" | "starvedMs">>,
): () => number {
  let last = { atMs: clock.monotonic(), starvedMs: clock.starvedMs(), slowdown: 1 };
  return () => {
    const atMs = clock.monotonic();
    if (atMs - last.atMs < windowMs) return last.slowdown;
    const starvedMs = clock.starvedMs();
    const share = (starvedMs - last.starvedMs) / (atMs - last.atMs);
    last = { atMs, starvedMs, slowdown: nextSlowdown(last.slowdown, share) };
    return last.slowdown;
  };
}

/** How many times longer than usual the pauses of routine work should be (decision 0199). */
export function slowdownOf(clock: Pick<Clock, "slowdown">): number {
  return clock.slowdown?.() ?? 1;
}
