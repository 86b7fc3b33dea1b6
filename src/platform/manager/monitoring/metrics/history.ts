/** How far a history reaches back. */
export const historyMs = 3_600_000;

/** The values of a point: the measured tasks, the restarts, and the five of `usageValues`. */
const width = 7;

export interface Point {
  /** The start of the step. */
  readonly atMs: number;
  readonly values: ArrayLike<number>;
}

/** The size of the values of one history. */
export function historyBytes(stepMs: number): number {
  return (historyMs / stepMs) * width * Float32Array.BYTES_PER_ELEMENT;
}

/** An hour of one task: a ring with the means of each step. NaN stands for a missing value. */
export class History {
  readonly stepMs: number;
  readonly #length: number;
  /** It grows to its full length as it fills, because many tasks end early. */
  #ring = new Float32Array(0);
  #firstStep: number | undefined;
  #lastStep = -1;
  /** How many additions the means of the last step include. */
  #additions = 0;

  constructor(stepMs: number) {
    this.stepMs = stepMs;
    this.#length = historyMs / stepMs;
  }

  /** Times must not decrease. */
  add(atMs: number, values: ArrayLike<number>): void {
    const step = Math.floor(atMs / this.stepMs);
    if (step > this.#lastStep) this.#advanceTo(step);
    this.#additions += 1;
    const offset = this.#offsetOf(step);
    for (let index = 0; index < width; index += 1) {
      const value = values[index] ?? Number.NaN;
      if (Number.isNaN(value)) continue;
      const mean = this.#ring[offset + index] ?? Number.NaN;
      this.#ring[offset + index] = Number.isNaN(mean)
        ? value
        : mean + (value - mean) / this.#additions;
    }
  }

  /** The points from the step of `fromMs` to the last addition. They are valid until the next one. */
  since(fromMs: number): Point[] {
    const oldest = Math.max(this.#firstStep ?? 0, this.#lastStep - this.#length + 1);
    const first = Math.max(oldest, Math.floor(fromMs / this.stepMs));
    const points: Point[] = [];
    for (let step = first; step <= this.#lastStep; step += 1) {
      const offset = this.#offsetOf(step);
      points.push({
        atMs: step * this.stepMs,
        values: this.#ring.subarray(offset, offset + width),
      });
    }
    return points;
  }

  /** A copy up to `nowMs` with another step. Longer steps take means, and shorter ones repeat values. */
  withStep(stepMs: number, nowMs: number): History {
    const copy = new History(stepMs);
    for (const { atMs, values } of this.since(0)) {
      const endMs = Math.min(atMs + this.stepMs, nowMs);
      for (let ms = atMs; ms < endMs; ms += stepMs) copy.add(ms, values);
    }
    return copy;
  }

  #advanceTo(step: number): void {
    this.#firstStep ??= step;
    this.#makeRoom(step - this.#firstStep + 1);
    const first = Math.max(this.#firstStep, this.#lastStep + 1, step - this.#length + 1);
    for (let cleared = first; cleared <= step; cleared += 1) {
      const offset = this.#offsetOf(cleared);
      this.#ring.fill(Number.NaN, offset, offset + width);
    }
    this.#lastStep = step;
    this.#additions = 0;
  }

  #makeRoom(points: number): void {
    if (this.#ring.length >= Math.min(points, this.#length) * width) return;
    const ring = new Float32Array(Math.min(8 * points, this.#length) * width);
    ring.set(this.#ring);
    this.#ring = ring;
  }

  #offsetOf(step: number): number {
    return ((step - (this.#firstStep ?? 0)) % this.#length) * width;
  }
}
