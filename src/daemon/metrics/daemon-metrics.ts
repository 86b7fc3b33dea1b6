import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from "prom-client";
import type { Clock } from "../../base/clock.ts";
import type { Meter } from "../../base/meter.ts";
import { taskStates } from "../../model/task-state.ts";
import type { ManagerPlatform } from "../../platform/wiring/manager/manager-platform.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { StoreView } from "../../store/store-view.ts";
import { clusterSeries } from "./cluster-series.ts";
import { withUntypedTotals } from "./exposition.ts";

/** What the metrics show of a manager. */
export interface MetricsManager {
  readonly platform: Pick<ManagerPlatform, "metrics" | "problems"> | undefined;
  readonly store: { view(): StoreView };
  isLeader(): boolean;
}

/** Where the metrics are read from at each request. */
export interface MetricsSources {
  readonly version: string;
  /** The node's id in its swarm; "" while it runs in none. */
  readonly nodeId: () => string;
  /** The manager on this node; undefined on a worker. */
  readonly manager: () => MetricsManager | undefined;
  readonly raft: () => Readonly<Record<RaftMetric, number>> | undefined;
  readonly runtime: Pick<ContainerRuntime, "list">;
  /** How many events there were since the daemon started. */
  readonly eventCount: () => number;
  readonly clock: Pick<Clock, "monotonic">;
}

export type RaftMetric = "term" | "commit" | "applied" | "lastIndex" | "pendingProposals";

const nodeStates = {
  UNKNOWN: "unknown",
  DOWN: "down",
  READY_NODE: "ready",
  DISCONNECTED: "disconnected",
} as const;
const countedTables = ["service", "network", "secret", "config"] as const;
const raftHelp: Readonly<Record<RaftMetric, [name: string, help: string]>> = {
  term: ["skep_raft_term", "The raft term"],
  commit: ["skep_raft_commit_index", "Index of the last committed entry"],
  applied: ["skep_raft_applied_index", "Index of the last entry applied to the store"],
  lastIndex: ["skep_raft_last_index", "Index of the last entry of the log"],
  pendingProposals: ["skep_raft_pending_proposals", "Proposals that are not committed yet"],
};
/** The histograms by the names that callers pass to `Meter.observe`. The names are those of Swarm. */
const histogramHelp: Readonly<Record<string, string>> = {
  swarm_raft_transaction_latency_seconds: "Time from a proposal until it is applied",
  swarm_raft_snapshot_latency_seconds: "Time to encode and store a snapshot of the state",
  swarm_store_write_tx_latency_seconds: "Time from the commit of a transaction until it is applied",
  swarm_store_batch_latency_seconds: "Time for all transactions of a batch",
  swarm_store_read_tx_latency_seconds: "Time until a read is known to see all writes before it",
  swarm_store_memory_store_lock_duration_seconds:
    "Time for which the store is busy while it applies an entry",
  swarm_dispatcher_scheduling_delay_seconds: "Time from a task's creation to its running",
};
const buckets = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/**
 * The daemon's metrics in Prometheus' text format, under the names that dockerd gives them (moby metrics,
 * swarmkit collector).
 */
export class DaemonMetrics implements Meter {
  readonly #sources: MetricsSources;
  readonly #registry = new Registry();
  readonly #histograms: ReadonlyMap<string, Histogram>;

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    const registers = [this.#registry];
    collectDefaultMetrics({ register: this.#registry });
    this.#histograms = new Map(
      Object.entries(histogramHelp).map(([name, help]) => [
        name,
        new Histogram({ name, help, buckets, registers }),
      ]),
    );
    new Counter({
      name: "engine_daemon_events_total",
      help: "Events of this node",
      registers,
      collect() {
        this.reset();
        this.inc(sources.eventCount());
      },
    });
    this.#addEngine(sources);
    this.#addCluster(sources);
    this.#addRaft(sources);
    this.#addProblems(sources);
  }

  observe(name: string, value: number): void {
    this.#histograms.get(name)?.observe(value);
  }

  /** Content type of `page`. */
  get contentType(): string {
    return this.#registry.contentType;
  }

  /** The text of /metrics, in pieces. */
  async *page(): AsyncGenerator<string, undefined> {
    yield withUntypedTotals(await this.#registry.metrics());
    const manager = this.#sources.manager();
    const metrics = manager?.platform?.metrics();
    if (manager && metrics) yield* clusterSeries(metrics, manager.store, this.#sources.clock);
  }

  #gauge<Labels extends string = never>(
    name: string,
    help: string,
    collect: (gauge: Gauge<Labels>) => void,
    labelNames: readonly Labels[] = [],
  ): void {
    new Gauge<Labels>({
      name,
      help,
      labelNames,
      registers: [this.#registry],
      collect() {
        this.reset();
        collect(this);
      },
    });
  }

  #addEngine({ version, runtime }: MetricsSources): void {
    this.#gauge(
      "engine_daemon_engine_info",
      "The version of this daemon",
      (gauge) => gauge.set({ version }, 1),
      ["version"],
    );
    this.#gauge(
      "engine_daemon_container_states_containers",
      "Containers of this node by state",
      (gauge) => {
        const states = runtime.list().map(({ state }) => state);
        const running = states.filter((state) => state === "running").length;
        gauge.set({ state: "running" }, running);
        gauge.set({ state: "paused" }, 0); // the runtime counts paused containers as running
        gauge.set({ state: "stopped" }, states.length - running);
      },
      ["state"],
    );
  }

  #addCluster({ nodeId, manager }: MetricsSources): void {
    const view = (): StoreView | undefined => manager()?.store.view();
    this.#gauge(
      "swarm_node_info",
      "The node's id in the cluster",
      (gauge) => gauge.set({ swarm_id: view()?.cluster()?.id ?? "", node_id: nodeId() }, 1),
      ["swarm_id", "node_id"],
    );
    this.#gauge("swarm_node_manager", "Whether this node is a manager", (gauge) =>
      gauge.set(manager() === undefined ? 0 : 1),
    );
    this.#gauge("swarm_manager_leader", "Whether this manager is the leader", (gauge) =>
      gauge.set(manager()?.isLeader() ? 1 : 0),
    );
    for (const table of countedTables) {
      this.#gauge(`swarm_manager_${table}s_total`, `The ${table}s of the cluster`, (gauge) => {
        gauge.set(view()?.count(table) ?? 0);
      });
    }
    this.#gauge(
      "swarm_manager_nodes",
      "Nodes of the cluster by state",
      (gauge) => {
        for (const state of Object.values(nodeStates)) gauge.set({ state }, 0);
        for (const { status } of view()?.all("node") ?? []) {
          gauge.inc({ state: nodeStates[status?.state ?? "UNKNOWN"] });
        }
      },
      ["state"],
    );
    this.#gauge(
      "swarm_manager_tasks_total",
      "Tasks of the cluster by state",
      (gauge) => {
        // Much cheaper than a call of the gauge for each task.
        const counts = new Map(taskStates.map((state) => [state, 0]));
        for (const { status } of view()?.all("task") ?? []) {
          const state = status?.state ?? "NEW";
          counts.set(state, (counts.get(state) ?? 0) + 1);
        }
        for (const [state, count] of counts) gauge.set({ state: state.toLowerCase() }, count);
      },
      ["state"],
    );
  }

  #addProblems({ manager }: MetricsSources): void {
    new Gauge({
      name: "skep_problem",
      help: "The problems that skep status lists",
      labelNames: ["kind", "object", "name", "stack"],
      registers: [this.#registry],
      async collect() {
        const problems = (await manager()?.platform?.problems()) ?? [];
        this.reset();
        for (const { kind, object, name, stack } of problems)
          this.inc({ kind, object, name, stack });
      },
    });
  }

  #addRaft({ raft }: MetricsSources): void {
    for (const [key, [name, help]] of Object.entries(raftHelp)) {
      this.#gauge(name, help, (gauge) => {
        const status = raft();
        if (status !== undefined) gauge.set(status[key as RaftMetric]);
      });
    }
  }
}
