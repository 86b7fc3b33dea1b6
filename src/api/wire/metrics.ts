/** A task's resource usage in its last sampling interval, or the sum over the tasks of a service or node. */
export interface UsageJson {
  /** In cores: 0.5 is half of one core. */
  readonly CPUs: number;
  /** Excludes the page cache, of which `docker stats` counts the active part. */
  readonly MemoryBytes: number;
  /** The three rates are null for tasks in the host's network, which have no counters of their own. */
  readonly ReceivedBytesPerSecond: number | null;
  readonly SentBytesPerSecond: number | null;
  /** Accepted TCP connections. */
  readonly ConnectionsPerSecond: number | null;
}

/** Route traffic across all nodes, averaged over five seconds. */
export interface TrafficJson {
  readonly RequestsPerSecond: number;
  /** Responses with a 5xx status. */
  readonly ErrorsPerSecond: number;
  /** The time to first byte; null without requests. */
  readonly LatencyMs: number | null;
}

/** Metrics of a node's whole machine. Shares range from 0 to 1. Unavailable values are null. */
export interface HostJson {
  /** The share of all cores that was busy, and the share that the hypervisor gave to others. */
  readonly CPU: number | null;
  readonly Steal: number | null;
  /** The one-minute load average. */
  readonly Load: number | null;
  /** Excludes reclaimable memory. */
  readonly MemoryBytes: number | null;
  readonly MemoryTotalBytes: number | null;
  /** The share in use, as in `df`, of the fullest file system that has the node's data. */
  readonly Disk: number | null;
  readonly DiskUsedBytes: number | null;
  readonly DiskFreeBytes: number | null;
  /** The share of the time in which some process waited for the resource; null on a kernel without PSI. */
  readonly CPUPressure: number | null;
  readonly MemoryPressure: number | null;
  readonly IOPressure: number | null;
}

/** A volume on one node. The anonymous volumes of a service count together, as "SERVICE:anonymous". */
export interface VolumeMetricsJson {
  readonly Name: string;
  readonly NodeID: string;
  /** "" if it belongs to no stack. */
  readonly Stack: string;
  readonly Services: readonly string[];
  /** The space that it takes on the disk. */
  readonly SizeBytes: number;
}

/** Percentiles of the time to first byte over the last minute. Each overestimates by at most 5%. */
export interface PercentilesJson {
  readonly P50Ms: number;
  readonly P95Ms: number;
  readonly P99Ms: number;
}

/** Percentiles are absent for tasks, and when there was no request in the last minute. */
export type CurrentTrafficJson = TrafficJson &
  Partial<PercentilesJson> & {
    /** Only for a task: the mean number of requests waiting for response headers. */
    readonly Waiting?: number;
  };

export interface MetricsRowJson {
  readonly ID: string;
  /** The hostname of a node, the name of a service, or a task's name such as "web.2". */
  readonly Name: string;
  /** Null if tasks run, but none has a current measurement. */
  readonly Usage: UsageJson | null;
  /** How many tasks the restart policy has replaced in the last hour. For a task, the count covers its slot. */
  readonly Restarts: number;
  /** OOM kills: in the last hour for a service or node, since its start for a task. Absent if zero. */
  readonly MemoryKills?: number;
  /** The share of CFS periods in which a task hit its CPU limit, if it has one. A service reports its worst task. */
  readonly Throttled?: number;
  /** Only for a service with a route, and for its tasks. With `node=NAME`, only for the tasks. */
  readonly Traffic?: CurrentTrafficJson;
}

export interface GroupMetricsJson extends MetricsRowJson {
  readonly RunningTasks: number;
  /** How many of the running tasks `Usage` includes. */
  readonly MeasuredTasks: number;
}

export interface ServiceMetricsJson extends GroupMetricsJson {
  /** Such as "running", "down" or "completed". Absent in the metrics of a past time. */
  readonly State?: string;
  /** The task that uses the largest share of its memory limit, such as "web.2". Absent without a limit. */
  readonly NearestLimit?: { readonly Task: string; readonly Share: number };
}

export interface NodeMetricsJson extends GroupMetricsJson {
  /** As in `Status.State` of the node, such as "ready" or "down". */
  readonly State: string;
  readonly TotalCPUs: number;
  readonly TotalMemoryBytes: number;
  /** The whole machine, whereas `Usage` covers only tasks. Absent if the node is not reporting. */
  readonly Host?: HostJson;
  /** The node's pressure conditions, such as "node-load" (api/syntax/node-pressure.ts). Absent if there are none. */
  readonly Strains?: readonly string[];
}

export interface TaskMetricsJson extends MetricsRowJson {
  readonly ServiceID: string;
  readonly NodeID: string;
  /** The node's name, for a user who gets no `Nodes`. */
  readonly Node?: string;
  /** 0 without a limit. */
  readonly LimitCPUs: number;
  readonly LimitMemoryBytes: number;
  /** "ejected" while routes have taken it out of rotation. */
  readonly State?: string;
}

/**
 * The response of GET /swarm/metrics, which is not part of Docker's API. `service=NAME` and `node=NAME` restrict the
 * response, including its sums, to the tasks of that service and node. `tasks=false` leaves `Tasks` empty.
 */
export interface ClusterMetricsJson {
  readonly Nodes: readonly NodeMetricsJson[];
  readonly Services: readonly ServiceMetricsJson[];
  /** Running tasks. If there are too many for one response, those that use the most CPU. */
  readonly Tasks: readonly TaskMetricsJson[];
  readonly OmittedTasks: number;
  readonly Volumes: readonly VolumeMetricsJson[];
}

/** One value for each of the `Times`; null where nothing was measured. */
export type TimeSeriesJson = readonly (number | null)[];

/**
 * The response of GET /services/ID/metrics, /nodes/ID/metrics and /tasks/ID/metrics, which are not part of Docker's API.
 * It covers the last hour, or the last N seconds with `seconds=N`. A task's history begins anew with each leader.
 */
export interface MetricsHistoryJson extends Readonly<Record<keyof UsageJson, TimeSeriesJson>> {
  readonly StepSeconds: number;
  /** Seconds since 1970 on the leader's clock, oldest first. */
  readonly Times: readonly number[];
  /** How many tasks the values include. */
  readonly MeasuredTasks: TimeSeriesJson;
  /** As in `MetricsRowJson`: the count for the hour before each time. */
  readonly Restarts: TimeSeriesJson;
  /** Only for a service that had a route in that time. */
  readonly Traffic?: Readonly<Record<keyof TrafficJson, TimeSeriesJson>>;
}
