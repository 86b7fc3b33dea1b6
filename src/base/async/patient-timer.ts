import type { Clock, Timer } from "../clock.ts";

/** However starved the process is, the timer is extended by at most this many times its delay. */
const extensionsMax = 9;
/** A loss of less than this share of the delay is not made up for. */
const lostShareMin = 0.1;

/**
 * A timer for timeouts of other processes (decision 0199). Time in which this process waited for a processor does not
 * count. It runs in `steps`, so that time in which this process was suspended counts as one step at most. Messages that
 * have arrived meanwhile are then read before the timeout.
 */
export function setPatientTimer(
  clock: Clock,
  delayMs: number,
  steps: number,
  fn: () => void,
): Timer {
  const stepMs = delayMs / steps;
  let remaining = steps;
  let spareMs = extensionsMax * delayMs;
  let starvedMs = clock.starvedMs?.() ?? 0;
  let timer: Timer;
  const wait = (ms: number): void => {
    const dueMs = clock.monotonic() + ms;
    timer = clock.setTimer(ms, () => {
      remaining -= 1;
      if (remaining > 0) wait(stepMs);
      else end(clock.monotonic() - dueMs);
    });
  };
  const end = (lateMs: number): void => {
    const beforeMs = starvedMs;
    starvedMs = clock.starvedMs?.() ?? 0;
    const lostMs = Math.min(spareMs, Math.max(starvedMs - beforeMs, Math.min(lateMs, stepMs)));
    spareMs -= lostMs;
    if (lostMs > Math.max(0, lostShareMin * delayMs)) wait(lostMs);
    else fn();
  };
  wait(stepMs);
  return { cancel: () => timer.cancel() };
}
