/** A token bucket: the share of the time that early measurements may take, and the largest burst. */
const budget = { share: 0.1, savedMsMax: 120_000 };
const pauseMs = 3_000;
/** A smaller change of a disk or volume is not worth a look. */
export const changeBytesMin = 2 ** 20;
/** What would fill the disk in two days takes this share of its free space in ten seconds. */
const changeShare = 10 / (2 * 86_400);

/** The last measurement of a volume. */
export interface Measured {
  readonly bytes: number;
  readonly endedAtMs: number;
  readonly tookMs: number;
  /** Whether its size was far from the one before. */
  readonly hasChanged: boolean;
  /** The use of the disk that the sizes of all volumes did not explain then. */
  readonly otherBytes: number;
}

/** Decides which volumes are measured before their time, because something unknown has changed the use of the disk. */
export class EarlyMeasures {
  #savedMs = budget.savedMsMax;
  #countedAtMs = 0;

  /** Whether to measure the volume now. If so, that is charged to the budget. */
  admit(
    last: Measured,
    disk: { readonly otherBytes: number; readonly freeBytes: number },
    nowMs: number,
  ): boolean {
    const earnedMs = (nowMs - this.#countedAtMs) * budget.share;
    this.#savedMs = Math.min(budget.savedMsMax, this.#savedMs + earnedMs);
    this.#countedAtMs = nowMs;
    const thresholdBytes = Math.max(changeBytesMin, disk.freeBytes * changeShare);
    const hasMoved = Math.abs(disk.otherBytes - last.otherBytes) >= thresholdBytes;
    // Half of the budget is reserved for volumes that changed last time.
    const reserveMs = last.hasChanged ? 0 : budget.savedMsMax / 2;
    if (!hasMoved || nowMs - last.endedAtMs < pauseMs || this.#savedMs - last.tookMs < reserveMs)
      return false;
    this.#savedMs -= last.tookMs;
    return true;
  }
}
