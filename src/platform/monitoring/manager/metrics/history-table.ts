import { BigMap } from "../../../../base/big-map.ts";
import type { GetMetricsHistoryResponse } from "../../../../gen/skep/GetMetricsHistoryResponse.ts";
import { usageAt, usageValues } from "../../../../model/usage.ts";
import { History, historyBytes, historyMs } from "./history.ts";
import type { Totals } from "./tally.ts";

/** The available resolutions. Each is a multiple of the previous one. */
const stepsMs = [10_000, 20_000, 60_000, 300_000, 900_000] as const;
/** How many histories of ended tasks are retained. */
const endedMax = 500;

/**
 * The finest step at which `count` histories fit in `bytesMax`. Moving to a finer step requires 20% headroom, to avoid
 * flapping.
 */
export function nextStepMs(currentMs: number, count: number, bytesMax: number): number {
  const fits = (stepMs: number): boolean =>
    count * historyBytes(stepMs) <= (stepMs < currentMs ? 0.8 : 1) * bytesMax;
  return stepsMs.find(fits) ?? historyMs;
}

/** In-memory metric histories of tasks. The resolution of all is reduced when they would exceed `bytesMax`. */
export class HistoryTable {
  readonly #bytesMax: number;
  readonly #live = new BigMap<string, History>();
  readonly #ended = new Map<string, History>();
  #stepMs: number = stepsMs[0];

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Chooses the step for this many tasks. Each history is resampled on its next `add`. */
  fit(count: number): void {
    this.#stepMs = nextStepMs(this.#stepMs, count, this.#bytesMax);
  }

  /** A history begins with the object's first measurement or restart. */
  add(id: string, nowMs: number, { usage, measuredTasks, restarts }: Totals): void {
    let history = this.#live.get(id);
    if (history === undefined && measuredTasks + restarts === 0) return;
    if (history?.stepMs !== this.#stepMs) {
      history = history?.withStep(this.#stepMs, nowMs) ?? new History(this.#stepMs);
      this.#live.set(id, history);
    }
    const values = [measuredTasks, restarts, ...(usage === null ? [] : usageValues(usage))];
    history.add(nowMs, values);
  }

  /** `wallOffsetMs` converts the times of `add` and `fromMs` to the wall clock. */
  read(id: string, fromMs: number, wallOffsetMs: number): GetMetricsHistoryResponse {
    const history = this.#live.get(id) ?? this.#ended.get(id);
    return {
      stepSeconds: (history?.stepMs ?? this.#stepMs) / 1_000,
      points: (history?.since(fromMs) ?? []).map(({ atMs, values }) => ({
        time: Math.floor((atMs + wallOffsetMs) / 1_000),
        measuredTasks: values[0] ?? Number.NaN,
        restarts: values[1] ?? Number.NaN,
        usage: usageAt(values, 2),
      })),
    };
  }

  /** Keeps the history for a while, because it may show why a task has failed. */
  end(id: string): void {
    const history = this.#live.get(id);
    if (history === undefined) return;
    this.#live.delete(id);
    this.#ended.set(id, history);
    const [oldest = ""] = this.#ended.keys();
    if (this.#ended.size > endedMax) this.#ended.delete(oldest);
  }

  remove(id: string): void {
    this.#live.delete(id);
    this.#ended.delete(id);
  }
}
