import type { Clock } from "../clock.ts";
import { slowdownOf } from "./slowdown.ts";

const extensionMaxMs = 60_000;

/**
 * The delay until a loop should look again: about `periodMs`, and longer in a starved process. Periods of whole seconds
 * end on the clock's whole seconds, so that all such loops share one wake-up, which costs an idle daemon more than most
 * of its checks.
 */
export function pollDelayMs(
  clock: Pick<Clock, "monotonic" | "slowdown">,
  periodMs: number,
): number {
  const delayMs = Math.min(periodMs * slowdownOf(clock), periodMs + extensionMaxMs);
  if (delayMs === 0 || delayMs % 1000 !== 0) return delayMs;
  const nowMs = Math.floor(clock.monotonic());
  return Math.round(nowMs / 1000) * 1000 + delayMs - nowMs;
}
