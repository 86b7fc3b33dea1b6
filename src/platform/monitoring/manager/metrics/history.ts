/** How far a history reaches back. */
export const historyMs = 3_600_000;

/** The number of values per point: measured tasks, restarts, and the five from `usageValues`. */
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

/** One hour of a task's metrics, as a ring buffer of per-step means. NaN marks a missing value. */
export class History {
  readonly stepMs: number;
  readonly #length: number;
  /** Grows on demand, because many tasks are short-lived. */
  #ring = new Float32Array(0);
  #firstStep: number | undefined;
  #lastStep = -1;
  /** The number of samples in the current step's running means. */
  #sampleCount = 0;

  constructor(stepMs: number) {
    this.stepMs = stepMs;
    this.#length = historyMs / stepMs;
  }

  /** Times must not decrease. */
  add(atMs: number, values: ArrayLike<number>): void {
    const step = Math.floor(atMs / this.stepMs);
    if (step > this.#lastStep) this.#advanceTo(step);
    this.#sampleCount += 1;
    const offset = this.#offsetOf(step);
    for (let index = 0; index < width; index += 1) {
      const value = values[index] ?? Number.NaN;
      if (Number.isNaN(value)) continue;
      const mean = this.#ring[offset + index] ?? Number.NaN;
      this.#ring[offset + index] = Number.isNaN(mean)
        ? value
        : mean + (value - mean) / this.#sampleCount;
    }
  }

  /** The points from `fromMs` onwards. They are views into the ring buffer, valid until the next `add`. */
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
    this.#ensureCapacity(step - this.#firstStep + 1);
    const first = Math.max(this.#firstStep, this.#lastStep + 1, step - this.#length + 1);
    for (let cleared = first; cleared <= step; cleared += 1) {
      const offset = this.#offsetOf(cleared);
      this.#ring.fill(Number.NaN, offset, offset + width);
    }
    this.#lastStep = step;
    this.#sampleCount = 0;
  }

  #ensureCapacity(points: number): void {
    if (this.#ring.length >= Math.min(points, this.#length) * width) return;
    const growthFactor = 8;
    const ring = new Float32Array(Math.min(growthFactor * points, this.#length) * width);
    ring.set(this.#ring);
    this.#ring = ring;
  }

  #offsetOf(step: number): number {
    return ((step - (this.#firstStep ?? 0)) % this.#length) * width;
  }
}
