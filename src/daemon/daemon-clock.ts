import { slowdownMeter } from "../base/async/slowdown.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { cpuWaitMs } from "../base/kernel/cpu-wait.ts";

/** Every deadline asks for the figure, so it is read at most this often. */
const freshMs = 100;

/** The clock of the system, which also knows how long this process has waited for a processor. */
export function daemonClock(): Clock {
  let last = { atMs: Number.NEGATIVE_INFINITY, starvedMs: 0 };
  const clock = {
    ...systemClock,
    starvedMs() {
      const atMs = systemClock.monotonic();
      if (atMs - last.atMs >= freshMs) last = { atMs, starvedMs: cpuWaitMs("self") };
      return last.starvedMs;
    },
  };
  return { ...clock, slowdown: slowdownMeter(clock) };
}
