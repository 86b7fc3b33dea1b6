/** What a task has used during its last interval, or the sum for the tasks of a service or node. */
export interface UsageJson {
  /** In cores: 0.5 is half of one core. */
  readonly CPUs: number;
  /** Excludes inactive page cache, as in `docker stats`. */
  readonly MemoryBytes: number;
  /** The three rates are null for tasks in the host's network, which have no counters of their own. */
  readonly ReceivedBytesPerSecond: number | null;
  readonly SentBytesPerSecond: number | null;
  /** Accepted TCP connections. */
  readonly ConnectionsPerSecond: number | null;
}

/** The requests of routes on all nodes, as means of five seconds. */
export interface TrafficJson {
  readonly RequestsPerSecond: number;
  /** Answers with a status of 5xx. */
  readonly ErrorsPerSecond: number;
  /** The time until an answer begins; null without requests. */
  readonly LatencyMs: number | null;
}

export interface MetricsRowJson {
  readonly ID: string;
  /** The hostname of a node, the name of a service, or a task's name such as "web.2". */
  readonly Name: string;
  /** Null if tasks run, but none has a current measurement. */
  readonly Usage: UsageJson | null;
  /** How many tasks the restart policy has replaced in the last hour. For a task, these are those of its slot. */
  readonly Restarts: number;
  /** Only for a service with a route, and for its tasks. With `node=NAME`, only for the tasks. */
  readonly Traffic?: TrafficJson;
}

export interface GroupMetricsJson extends MetricsRowJson {
  readonly RunningTasks: number;
  /** How many of the running tasks `Usage` includes. */
  readonly MeasuredTasks: number;
}

export interface ServiceMetricsJson extends GroupMetricsJson {
  /** Such as "running", "down" or "completed". Absent if the leader is too old to say. */
  readonly State?: string;
}

export interface NodeMetricsJson extends GroupMetricsJson {
  /** As in `Status.State` of the node, such as "ready" or "down". */
  readonly State: string;
  readonly TotalCPUs: number;
  readonly TotalMemoryBytes: number;
}

export interface TaskMetricsJson extends MetricsRowJson {
  readonly ServiceID: string;
  readonly NodeID: string;
  /** 0 without a limit. */
  readonly LimitCPUs: number;
  readonly LimitMemoryBytes: number;
}

/**
 * The answer to GET /swarm/metrics, which is not part of Docker's API. `service=NAME` and `node=NAME` restrict the
 * answer, including its sums, to the tasks of that service and node. `tasks=false` leaves `Tasks` empty.
 */
export interface ClusterMetricsJson {
  readonly Nodes: readonly NodeMetricsJson[];
  readonly Services: readonly ServiceMetricsJson[];
  /** Running tasks. If there are too many for one answer, those that use the most CPU. */
  readonly Tasks: readonly TaskMetricsJson[];
  readonly OmittedTasks: number;
}

/** One value for each of the `Times`; null where nothing was measured. */
export type CurveJson = readonly (number | null)[];

/**
 * The answer to GET /services/ID/metrics, /nodes/ID/metrics and /tasks/ID/metrics, which are not part of Docker's API.
 * It covers the last hour, or the last N seconds with `seconds=N`. The history begins anew with each leader.
 */
export interface MetricsHistoryJson extends Readonly<Record<keyof UsageJson, CurveJson>> {
  readonly StepSeconds: number;
  /** Seconds since 1970 on the leader's clock, oldest first. */
  readonly Times: readonly number[];
  /** How many tasks the values include. */
  readonly MeasuredTasks: CurveJson;
  /** As in `MetricsRowJson`: the count for the hour before each time. */
  readonly Restarts: CurveJson;
  /** Only for a service that had a route in that time. */
  readonly Traffic?: Readonly<Record<keyof TrafficJson, CurveJson>>;
}
