import { type Clock, sleep } from "../../../../base/clock.ts";
import type { TaskStatus } from "../../../../gen/skep/TaskStatus.ts";
import type { TaskUsage } from "../../../../gen/skep/TaskUsage.ts";
import type { Usage } from "../../../../gen/skep/Usage.ts";
import { isPlausible, usageIntervalMs } from "../../../../model/usage.ts";
import type { CounterReader, Counters } from "../../../../runtime/cgroups/counters.ts";

/** Heartbeats may be more frequent than measurements, and their period varies. */
const intervalMinMs = 0.8 * usageIntervalMs;
/** An average over a longer interval, as after a network partition, would be stale. */
const intervalMaxMs = 6 * usageIntervalMs;
/** Yield to the event loop after this many tasks. */
const tasksPerStep = 25;

export interface UsageMeterDeps {
  readonly statuses: () => Iterable<
    readonly [taskId: string, Pick<TaskStatus, "state"> & Partial<TaskStatus>]
  >;
  /** Returns undefined if the task has no running container. */
  readonly readerOf: (taskId: string) => CounterReader | undefined;
  readonly clock: Clock;
}

interface Reading {
  readonly read: CounterReader;
  readonly pid: number | undefined;
  readonly counters: Counters;
  readonly atMs: number;
}

/** Turns the counters of this node's tasks into rates. It has no timer: heartbeats call it. */
export class UsageMeter {
  readonly #deps: UsageMeterDeps;
  #readings = new Map<string, Reading>();
  #measuredAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: UsageMeterDeps) {
    this.#deps = deps;
  }

  /** The usage since the previous measurement. Empty if that was too recent. New tasks are omitted. */
  async measure(): Promise<TaskUsage[]> {
    const { statuses, readerOf, clock } = this.#deps;
    if (clock.monotonic() - this.#measuredAtMs < intervalMinMs) return [];
    this.#measuredAtMs = clock.monotonic();
    const readings = new Map<string, Reading>();
    const usages: TaskUsage[] = [];
    for (const [taskId, { state, container }] of statuses()) {
      if (state !== "RUNNING") continue;
      const before = this.#readings.get(taskId);
      // A container that was restarted in place has another process.
      const isSame = before !== undefined && before.pid === container?.pid;
      const read = isSame ? before.read : readerOf(taskId);
      const counters = read?.();
      if (read === undefined || counters === undefined) continue;
      const atMs = clock.monotonic();
      readings.set(taskId, { read, pid: container?.pid, counters, atMs });
      const usage = before && usageBetween(before.counters, counters, atMs - before.atMs);
      if (before && usage) usages.push({ taskId, usage, ...throttling(before.counters, counters) });
      if (readings.size % tasksPerStep === 0) await sleep(clock, 0);
    }
    this.#readings = readings;
    return usages;
  }
}

/** The fraction of CFS periods between two readings in which the task was throttled. Omitted if zero. */
function throttling(
  { periods: before }: Counters,
  { periods: after }: Counters,
): Pick<TaskUsage, "throttled"> {
  if (!after) return {};
  const throttledPeriods = after.throttled - (before?.throttled ?? 0);
  const allPeriods = after.all - (before?.all ?? 0);
  const throttled = throttledPeriods / allPeriods;
  return throttled > 0 ? { throttled } : {};
}

/** Returns undefined if too much time has passed, or if a counter was reset, as when a link is replaced. */
function usageBetween(before: Counters, after: Counters, elapsedMs: number): Usage | undefined {
  const seconds = elapsedMs / 1_000;
  const usage = {
    cpus: (after.cpuNanos - before.cpuNanos) / 1e9 / seconds,
    memoryBytes: after.memoryBytes,
    receivedBytesPerSecond: (after.receivedBytes - before.receivedBytes) / seconds,
    sentBytesPerSecond: (after.sentBytes - before.sentBytes) / seconds,
    connectionsPerSecond: (after.connections - before.connections) / seconds,
  };
  return elapsedMs <= intervalMaxMs && isPlausible(usage) ? usage : undefined;
}
