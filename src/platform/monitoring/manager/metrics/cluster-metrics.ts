import { BigMap } from "../../../../base/big-map.ts";
import { type Clock, sleep, type Timer } from "../../../../base/clock.ts";
import type { GetMetricsHistoryResponse } from "../../../../gen/skep/GetMetricsHistoryResponse.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { TaskUsage } from "../../../../gen/skep/TaskUsage.ts";
import type { VolumeMetrics } from "../../../../gen/skep/VolumeMetrics.ts";
import { endedByItself, observedAtMs } from "../../../../manager/orchestrator/task-queries.ts";
import { killsOf } from "../../../../model/memory-kills.ts";
import { specName } from "../../../../model/object-name.ts";
import { isPlausible, usageIntervalMs } from "../../../../model/usage.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Store } from "../../../../store/store.ts";
import { Counters } from "./counters.ts";
import { currentKills } from "./current-kills.ts";
import { historyMs } from "./history.ts";
import { HistoryTable } from "./history-table.ts";
import { HostReports } from "./host-reports.ts";
import { currentRoutes } from "./latency/current-routes.ts";
import type { Reading } from "./reading.ts";
import { ReadingRound } from "./reading-round.ts";
import { RecentSamples } from "./recent-samples.ts";
import { causesRestart, Restarts } from "./restarts.ts";
import { type Scope, type TallyVisitor, tally } from "./tally.ts";
import type { RequestRate, TaskSample, TaskSamples } from "./task-samples.ts";
import { TrafficRecords } from "./traffic-records.ts";

/** How long a pass over the tasks runs before yielding to the event loop. */
const sliceMs = 4;
const trafficSeconds = usageIntervalMs / 1_000;
const taskHistoryBytesMax = 36e6;
/** In a scope, an empty id selects all services or nodes. */
const wholeCluster: Scope = { serviceId: "", nodeId: "" };

export interface ClusterMetricsDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
}

/**
 * The metrics that the leader keeps in memory during one term. Samples are timed by the leader's monotonic clock. The
 * recording timer runs only while there are measured tasks or listeners.
 */
export class ClusterMetrics implements TaskSamples {
  readonly traffic: TrafficRecords;
  readonly hosts: HostReports;
  readonly counters: Counters;
  readonly #listeners = new Set<(readings: readonly Reading[]) => void>();
  /** OOM kills since the last readings, keyed by both service id and node id. */
  #newKills = new Map<string, number>();
  readonly #deps: ClusterMetricsDeps;
  /** Has entries only for tasks that are running according to the store. */
  readonly #samplesByTask = new BigMap<string, RecentSamples>();
  readonly #restarts = new Restarts();
  readonly #taskHistories = new HistoryTable(taskHistoryBytesMax);
  readonly #startedAtMs: number;
  #earlierRestartsCounted: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: ClusterMetricsDeps) {
    this.#deps = deps;
    this.traffic = new TrafficRecords(deps);
    this.hosts = new HostReports(deps.clock);
    this.counters = new Counters(deps.store);
    this.#startedAtMs = deps.clock.now();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Calls `listener`, which must not throw, with all current readings about every 5 seconds. Returns an unsubscribe
   * function.
   */
  onReadings(listener: (readings: readonly Reading[]) => void): () => void {
    this.#listeners.add(listener);
    if (this.#timer === undefined) this.#recordAfter(usageIntervalMs);
    return () => this.#listeners.delete(listener);
  }

  /** Takes a node's measurements. Impossible values, and tasks that do not run on this node, are ignored. */
  report(nodeId: string, usages: readonly TaskUsage[]): void {
    const view = this.#deps.store.view();
    const nowMs = this.#deps.clock.monotonic();
    for (const { taskId, usage, throttled = 0 } of usages) {
      const task = view.get("task", taskId);
      if (task?.nodeId !== nodeId || task.status?.state !== "RUNNING") continue;
      if (usage === null || !isPlausible(usage)) continue;
      let recent = this.#samplesByTask.get(task.id);
      if (recent === undefined) {
        recent = new RecentSamples();
        this.#samplesByTask.set(task.id, recent);
      }
      recent.add(nowMs, usage);
      this.counters.addUsage(task, usage, nowMs);
      recent.throttled = throttled > 0 ? Math.min(1, throttled) : 0;
    }
    if (this.#timer === undefined) this.#recordAfter(0);
  }

  /** Must be called for each change of the store. */
  apply(event: StoreEvent): void {
    if (event.table !== "task" && event.table !== "service" && event.table !== "node") return;
    if (event.kind === "remove") {
      this.#samplesByTask.delete(event.object.id);
      this.counters.remove(event.object.id);
      this.hosts.remove(event.object.id);
      this.traffic.remove(event.object.id);
      this.#taskHistories.remove(event.object.id);
    } else if (event.table === "task" && event.previous !== undefined) {
      this.#taskChanged(event.previous, event.object);
    }
  }

  recentSamples(taskId: string): readonly TaskSample[] {
    return this.#samplesByTask.get(taskId)?.all() ?? [];
  }

  requestRate(serviceId: string, seconds: number): RequestRate {
    const perSecond = this.traffic.trafficOf(serviceId, seconds).requestsPerSecond;
    return { perSecond, isComplete: this.traffic.covers(seconds) };
  }

  /** Passes the current totals of each task, node and service in `scope` to the visitor. */
  async visit(scope: Scope, visitor: TallyVisitor): Promise<void> {
    const { store, clock } = this.#deps;
    this.#earlierRestartsCounted ??= this.#inSlices(this.#countEarlierRestarts());
    await this.#earlierRestartsCounted;
    const nowMs = clock.monotonic();
    this.#restarts.expire(nowMs);
    const usageOf = (taskId: string) => this.#samplesByTask.get(taskId)?.current(nowMs) ?? null;
    const trafficOf = (id: string) =>
      this.traffic.covers(trafficSeconds) ? this.traffic.trafficOf(id, trafficSeconds) : undefined;
    const source = {
      store,
      restarts: this.#restarts,
      usageOf,
      trafficOf,
      throttlingOf: (taskId: string) => this.#samplesByTask.get(taskId)?.throttled ?? 0,
      hostOf: (nodeId: string) => this.hosts.usageOf(nodeId),
      recentKillsOf: (service: Service) =>
        currentKills(service, store.view().tasksOfService(service.id), clock.now()).recent,
    };
    await this.#inSlices(tally(source, scope, visitor));
  }

  /** The current sizes of the volumes in `scope`. */
  volumes({ serviceId, nodeId }: Scope): VolumeMetrics[] {
    const view = this.#deps.store.view();
    const service = specName(view.get("service", serviceId)?.spec);
    return this.hosts
      .volumes(view)
      .filter((row) => nodeId === "" || row.nodeId === nodeId)
      .filter((row) => serviceId === "" || row.services.includes(service));
  }

  /** The last hour of a task's metrics. The history of services and nodes is stored on disk; see ../history. */
  taskHistory(id: string, spanMs: number): GetMetricsHistoryResponse {
    const { clock } = this.#deps;
    const nowMs = clock.monotonic();
    const wallOffsetMs = clock.now() - nowMs;
    return this.#taskHistories.read(id, nowMs - Math.min(spanMs, historyMs), wallOffsetMs);
  }

  #taskChanged(previous: Task, task: Task): void {
    const kills = killsOf(task) - killsOf(previous);
    if (kills > 0) this.counters.add(task, "memoryKills", kills);
    if (kills > 0 && this.#listeners.size > 0) {
      for (const id of [task.serviceId, task.nodeId])
        this.#newKills.set(id, (this.#newKills.get(id) ?? 0) + kills);
    }
    if (previous.status?.state === task.status?.state) return;
    if (previous.status?.state === "RUNNING") {
      this.#samplesByTask.delete(task.id);
      this.counters.remove(task.id);
      this.traffic.end(task.id);
      this.#taskHistories.end(task.id);
    }
    if (!causesRestart(task, this.#deps.store.view())) return;
    const nowMs = this.#deps.clock.monotonic();
    this.#restarts.expire(nowMs);
    this.#restarts.add(task, nowMs);
    this.counters.add(task, "restarts", 1);
  }

  /** Counts restarts from before this leader's term, as far as the task history still shows them. */
  *#countEarlierRestarts(): Generator<void> {
    const { store, clock } = this.#deps;
    for (const { id } of [...store.view().all("node")]) {
      for (const task of store.view().tasksOfNode(id).filter(endedByItself)) {
        const ageMs = clock.now() - observedAtMs(task);
        if (observedAtMs(task) >= this.#startedAtMs || ageMs > historyMs) continue;
        if (causesRestart(task, store.view())) this.#restarts.add(task, clock.monotonic() - ageMs);
      }
      yield;
    }
  }

  #recordAfter(delayMs: number): void {
    const isIdle = this.#isStopped || this.#samplesByTask.size + this.#listeners.size === 0;
    this.#timer = isIdle
      ? undefined
      : this.#deps.clock.setTimer(delayMs, () => void this.#record());
  }

  async #record(): Promise<void> {
    const { store, clock } = this.#deps;
    const nowMs = clock.monotonic();
    this.#taskHistories.fit(this.#samplesByTask.size);
    const round = this.#listeners.size > 0 ? new ReadingRound(this.#newKills) : undefined;
    this.#newKills = new Map();
    await this.visit(wholeCluster, {
      task: (task, totals) => {
        if (this.#samplesByTask.has(task.id)) this.#taskHistories.add(task.id, nowMs, totals);
        round?.task(task);
      },
      service: (service, totals) => {
        round?.service(service, totals);
        round?.routes(service, currentRoutes(service, totals.traffic, this.traffic.routes));
      },
      node: (node, totals) => round?.node(node, totals),
    });
    this.#recordAfter(usageIntervalMs);
    if (round === undefined || this.#isStopped) return;
    round.volumes(this.hosts.volumes(store.view()));
    for (const listener of this.#listeners) listener(round.readings);
  }

  async #inSlices(steps: Iterable<void>): Promise<void> {
    const { clock } = this.#deps;
    let sliceStartMs = clock.monotonic();
    for (const _ of steps) {
      if (clock.monotonic() - sliceStartMs < sliceMs) continue;
      await sleep(clock, 0);
      sliceStartMs = clock.monotonic();
    }
  }
}
