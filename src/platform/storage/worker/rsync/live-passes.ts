import type { Clock } from "../../../../base/clock.ts";

/** Bounds the passes, since a volume may change faster than it can be copied. */
const passesMax = 6;
/** Passes continue while each takes less than this fraction of the previous one's time. */
const convergenceRatio = 0.7;

/**
 * Repeats an rsync pass over a volume in use until a pass takes at most `shortMs`, or the passes stop getting faster.
 */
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
    if (tookMs <= shortMs || tookMs >= convergenceRatio * beforeMs) return;
    beforeMs = tookMs;
  }
}
