import { BigMap } from "../../../../base/big-map.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Usage } from "../../../../gen/skep/Usage.ts";
import { addKnown, usageIntervalMs, usageStaleAfterMs } from "../../../../model/usage.ts";
import type { Store } from "../../../../store/store.ts";

/** Values are NaN until first measured. */
const noCounts = {
  cpuSeconds: Number.NaN,
  receivedBytes: Number.NaN,
  sentBytes: Number.NaN,
  connections: Number.NaN,
  restarts: 0,
  memoryKills: 0,
  measuredAtMs: Number.NaN,
};

export type Counts = typeof noCounts;

/** Cumulative usage per task, service and node since this manager became the leader, for Prometheus counters. */
export class Counters {
  readonly #counts = new BigMap<string, Counts>();
  readonly #store: Pick<Store, "view">;

  constructor(store: Pick<Store, "view">) {
    this.#store = store;
  }

  of(id: string): Readonly<Counts> {
    return this.#counts.get(id) ?? noCounts;
  }

  /** Integrates the rates that a node reports. Usage during a gap in the reports is not extrapolated. */
  addUsage({ id, serviceId, nodeId }: Task, usage: Usage, nowMs: number): void {
    const elapsedMs = nowMs - this.of(id).measuredAtMs;
    // A task's first report (where `elapsedMs` is NaN), or the first after a gap, counts for one interval.
    const seconds = (elapsedMs <= usageStaleAfterMs ? elapsedMs : usageIntervalMs) / 1_000;
    for (const objectId of [id, serviceId, nodeId]) {
      const counts = this.#getOrCreate(objectId);
      if (counts === undefined) continue;
      counts.cpuSeconds = addKnown(counts.cpuSeconds, usage.cpus * seconds);
      counts.receivedBytes = addKnown(counts.receivedBytes, usage.receivedBytesPerSecond * seconds);
      counts.sentBytes = addKnown(counts.sentBytes, usage.sentBytesPerSecond * seconds);
      counts.connections = addKnown(counts.connections, usage.connectionsPerSecond * seconds);
      counts.measuredAtMs = nowMs;
    }
  }

  /** Increments a counter for the task's service and node. */
  add({ serviceId, nodeId }: Task, counter: "restarts" | "memoryKills", count: number): void {
    for (const counts of [this.#getOrCreate(serviceId), this.#getOrCreate(nodeId)])
      if (counts) counts[counter] += count;
  }

  remove(id: string): void {
    this.#counts.delete(id);
  }

  // A task can outlive its service or node. Do not recreate the entry of a removed object.
  #getOrCreate(id: string): Counts | undefined {
    if (!this.#counts.has(id) && this.#exists(id)) this.#counts.set(id, { ...noCounts });
    return this.#counts.get(id);
  }

  #exists(id: string): boolean {
    const view = this.#store.view();
    return (view.get("task", id) ?? view.get("service", id) ?? view.get("node", id)) !== undefined;
  }
}
