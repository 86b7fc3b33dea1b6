import type { Usage } from "../../../../gen/skep/Usage.ts";
import { usageAt, usageStaleAfterMs, usageValues } from "../../../../model/usage.ts";
import type { TaskSample } from "./task-samples.ts";

const samplesMax = 6;
/** Numbers per sample: its time and five usage values. */
const width = 6;

/** A task's latest samples. Stored as plain numbers in a ring buffer, to avoid garbage in V8's old generation. */
export class RecentSamples {
  readonly #ring = new Array<number>(samplesMax * width).fill(Number.NaN);
  #added = 0;
  /** The throttling in the last sample. */
  throttled = 0;

  add(atMs: number, usage: Usage): void {
    let offset = offsetOf(this.#added++);
    this.#ring[offset] = atMs;
    for (const value of usageValues(usage)) this.#ring[++offset] = value;
  }

  current(nowMs: number): Usage | null {
    const offset = offsetOf(this.#added - 1);
    return nowMs - this.#timeAt(offset) <= usageStaleAfterMs
      ? usageAt(this.#ring, offset + 1)
      : null;
  }

  /** Oldest first. */
  all(): TaskSample[] {
    const length = Math.min(this.#added, samplesMax);
    return Array.from({ length }, (_, index) => {
      const offset = offsetOf(this.#added - length + index);
      const { cpus, memoryBytes, connectionsPerSecond: rate } = usageAt(this.#ring, offset + 1);
      const connectionsPerSecond = Number.isNaN(rate) ? undefined : rate;
      return { atMs: this.#timeAt(offset), cpus, memoryBytes, connectionsPerSecond };
    });
  }

  #timeAt(offset: number): number {
    return this.#ring[offset] ?? Number.NaN;
  }
}

function offsetOf(sampleNumber: number): number {
  return (sampleNumber % samplesMax) * width;
}
