import type { Clock } from "../../../../base/clock.ts";

/** A volume may change faster than it can be copied. */
const passesMax = 6;
/** Passes go on while they get shorter by this factor. */
const gain = 0.7;

/** Repeats a live pass until it takes at most `shortMs`, which leaves little for the next one, or stops getting shorter. */
export async function repeatLivePass(
  clock: Clock,
  shortMs: number,
  pass: (isFirst: boolean) => Promise<void>,
): Promise<void> {
  let beforeMs = Infinity;
  for (let count = 0; count < passesMax; count += 1) {
    const startMs = clock.monotonic();
    await pass(count === 0);
    const tookMs = clock.monotonic() - startMs;
    if (tookMs <= shortMs || tookMs >= gain * beforeMs) return;
    beforeMs = tookMs;
  }
}
