import type { Clock } from "../clock.ts";

/**
 * The delay until a loop should look again, after about `periodMs`. Periods of whole seconds end on the clock's whole
 * seconds, so that all such loops share one wake-up, which costs an idle daemon more than most of its checks.
 */
export function pollDelayMs(clock: Pick<Clock, "monotonic">, periodMs: number): number {
  if (periodMs === 0 || periodMs % 1000 !== 0) return periodMs;
  const nowMs = Math.floor(clock.monotonic());
  return Math.round(nowMs / 1000) * 1000 + periodMs - nowMs;
}
