import { pressureTitle } from "../../api/syntax/node-pressure.ts";
import type {
  ClusterMetricsJson,
  MetricsRowJson,
  NodeMetricsJson,
  ServiceMetricsJson,
  TaskMetricsJson,
} from "../../api/wire/metrics.ts";
import { compareNames } from "../../base/lists.ts";
import { formatBytes, formatMemory } from "../../base/size.ts";
import { type Selection, type SortKey, trafficKeys, type View } from "./selection.ts";

/** A service, a node, or a task with the hostname of its node. */
export type Row = MetricsRowJson &
  Partial<NodeMetricsJson & ServiceMetricsJson & TaskMetricsJson & { Node: string }>;

export interface TopColumn {
  readonly title: string;
  /** Its name in `--format`. */
  readonly field: string;
  readonly sort?: SortKey;
  /** An optional column is hidden while no row has a value. */
  readonly isOptional?: boolean;
  readonly text: (row: Row) => string;
}

type Value = number | null | undefined;

const sortValues: Readonly<Record<SortKey, (row: Row) => Value>> = {
  name: () => 0, // Equal values are ordered by name.
  // Nodes sort by the used share of their CPUs. Services and tasks have no `TotalCPUs`, and sort by cores.
  cpu: ({ Usage, Host, TotalCPUs }) => Host?.CPU ?? (Usage && Usage.CPUs / (TotalCPUs || 1)),
  memory: ({ Usage }) => Usage?.MemoryBytes,
  received: ({ Usage }) => Usage?.ReceivedBytesPerSecond,
  sent: ({ Usage }) => Usage?.SentBytesPerSecond,
  connections: ({ Usage }) => Usage?.ConnectionsPerSecond,
  restarts: ({ Restarts }) => Restarts,
  requests: ({ Traffic }) => Traffic?.RequestsPerSecond,
  errors: ({ Traffic }) =>
    Traffic?.RequestsPerSecond ? Traffic.ErrorsPerSecond / Traffic.RequestsPerSecond : undefined,
  latency: ({ Traffic }) => Traffic?.LatencyMs,
  p50: ({ Traffic }) => Traffic?.P50Ms,
  p95: ({ Traffic }) => Traffic?.P95Ms,
  p99: ({ Traffic }) => Traffic?.P99Ms,
};

const name: TopColumn = { title: "NAME", field: "Name", sort: "name", text: (row) => row.Name };
const node: TopColumn = { title: "NODE", field: "Node", text: (row) => row.Node ?? "" };
const state: TopColumn = { title: "STATE", field: "State", text: (row) => row.State ?? "" };
const cores: TopColumn = { title: "CORES", field: "Cores", text: (row) => `${row.TotalCPUs}` };
const tasks: TopColumn = {
  title: "TASKS",
  field: "Tasks",
  text: ({ MeasuredTasks: measured, RunningTasks: running }) =>
    measured === running ? `${running}` : `${measured}/${running}`,
};
const memoryShare: TopColumn = {
  title: "MEM %",
  field: "MemPerc",
  text: ({ Usage, TotalMemoryBytes, LimitMemoryBytes }) => {
    const wholeBytes = TotalMemoryBytes ?? LimitMemoryBytes;
    return Usage && wholeBytes ? percent(Usage.MemoryBytes / wholeBytes) : "-";
  },
};
const cpu: TopColumn = {
  title: "CPU %",
  field: "CPUPerc",
  sort: "cpu",
  text: ({ Usage }) => (Usage ? percent(Usage.CPUs) : "-"),
};
const memory = numeric("MEMORY", "MemUsage", "memory", formatMemory);
const activity = [
  numeric("RX/S", "Received", "received", formatBytes),
  numeric("TX/S", "Sent", "sent", formatBytes),
  numeric("CONN/S", "Connections", "connections", (rate) => rate.toFixed(1)),
  numeric("RESTARTS", "Restarts", "restarts", String),
];
const traffic = [
  numeric("REQ/S", "Requests", "requests", (rate) => rate.toFixed(1)),
  numeric("5XX %", "ErrorPerc", "errors", percent),
  numeric("LATENCY", "Latency", "latency", (ms) => `${Math.round(ms)}ms`),
];
const percentiles = (["p50", "p95", "p99"] as const).map((key) =>
  numeric(key.toUpperCase(), key.toUpperCase(), key, (ms) => `${ms}ms`),
);

const taskState = optional("STATE", "State", (row) => row.State, String);
const waiting = optional("WAITING", "Waiting", ({ Traffic }) => Traffic?.Waiting, String);
const kills = optional("OOM KILLS", "MemoryKills", (row) => row.MemoryKills, String);
const throttled = optional("THROTTLED", "Throttled", (row) => row.Throttled, percent);
const nearestLimit = optional(
  "NEAREST LIMIT",
  "NearestLimit",
  (row) => row.NearestLimit,
  ({ Task, Share }) => `${percent(Share)} ${Task}`.trimEnd(),
);
const host: readonly TopColumn[] = [
  { ...optional("HOST CPU", "HostCPUPerc", ({ Host }) => Host?.CPU, percent), sort: "cpu" },
  optional("STEAL", "Steal", ({ Host }) => Host?.Steal, percent),
  optional(
    "LOAD",
    "Load",
    ({ Host }) => Host?.Load,
    (load) => load.toFixed(1),
  ),
  optional(
    "HOST MEM",
    "HostMemPerc",
    ({ Host }) =>
      Host?.MemoryTotalBytes && Host.MemoryBytes ? Host.MemoryBytes / Host.MemoryTotalBytes : null,
    percent,
  ),
  optional("DISK", "DiskPerc", ({ Host }) => Host?.Disk, percent),
  optional(
    "PSI C/M/IO",
    "Pressure",
    pressuresOf,
    (shares) => `${shares.map((share) => Math.round(100 * share)).join("/")}%`,
  ),
];
const warnings = optional(
  "WARNINGS",
  "Strains",
  (row) => row.Strains,
  (kinds) => kinds.map(pressureTitle).join(", "),
);
const nodeTaskTotals: readonly TopColumn[] = [
  { title: "TASK CPU", field: cpu.field, text: cpu.text },
  { ...memory, title: "TASK MEM" },
  memoryShare,
];

/** The columns of a view. If `rows` is given, optional columns without values are omitted. */
export function columnsOf(view: View, withTraffic: boolean, rows?: readonly Row[]): TopColumn[] {
  const rest = withTraffic ? [...activity, ...traffic] : activity;
  const columns = {
    services: [
      name,
      state,
      tasks,
      cpu,
      memory,
      nearestLimit,
      throttled,
      kills,
      ...rest,
      ...(withTraffic ? percentiles : []),
    ],
    tasks: [
      name,
      node,
      taskState,
      cpu,
      memory,
      memoryShare,
      throttled,
      kills,
      ...rest,
      ...(withTraffic ? [waiting] : []),
    ],
    nodes: [name, state, warnings, tasks, cores, ...host, ...nodeTaskTotals, kills, ...activity],
  };
  return columns[view].filter(
    ({ isOptional, text }) => !isOptional || !rows || rows.some((row) => text(row) !== "-"),
  );
}

/** Traffic columns are shown if any row has traffic, or if one of them is the sort column. */
export function showsTraffic(rows: readonly Row[], sort: SortKey): boolean {
  return rows.some(({ Traffic }) => Traffic) || trafficKeys.some((key) => key === sort);
}

/** Filters and sorts the rows of a view. A missing value counts as less than 0. */
export function rowsOf(metrics: ClusterMetricsJson, selection: Selection): Row[] {
  const rank = (row: Row): number => sortValues[selection.sort](row) ?? -1;
  const { services, view } = selection;
  // A task is named SERVICE.SLOT.
  const belongsTo = ({ Name }: Row, service: string) =>
    Name === service || Name.startsWith(`${service}.`);
  const rows = allRows(metrics, view)
    .filter(
      (row) => !services || view === "nodes" || services.some((service) => belongsTo(row, service)),
    )
    .filter(({ Name }) => Name.toLowerCase().includes(selection.name.toLowerCase()))
    .sort((a, b) => rank(b) - rank(a) || compareNames(a.Name, b.Name));
  return selection.isReversed ? rows.reverse() : rows;
}

export function omittedNote({ OmittedTasks }: ClusterMetricsJson): string {
  return `${OmittedTasks} tasks that use less CPU are left out; choose a service or a node`;
}

function allRows({ Services, Nodes, Tasks }: ClusterMetricsJson, view: View): readonly Row[] {
  if (view !== "tasks") return view === "nodes" ? Nodes : Services;
  const hostnames = new Map(Nodes.map(({ ID, Name }) => [ID, Name]));
  return Tasks.map((task) => ({ Node: hostnames.get(task.NodeID) ?? task.NodeID, ...task }));
}

function numeric(
  title: string,
  field: string,
  sort: SortKey,
  format: (value: number) => string,
): TopColumn {
  const text = (row: Row): string => {
    const value = sortValues[sort](row);
    return typeof value === "number" ? format(value) : "-";
  };
  return { title, field, sort, text };
}

function optional<T>(
  title: string,
  field: string,
  read: (row: Row) => T | null | undefined,
  format: (value: T) => string,
): TopColumn {
  const text = (row: Row): string => {
    const value = read(row);
    return value === null || value === undefined ? "-" : format(value);
  };
  return { title, field, text, isOptional: true };
}

function pressuresOf({ Host }: Row): number[] | undefined {
  const shares = [Host?.CPUPressure, Host?.MemoryPressure, Host?.IOPressure];
  return shares.every((share) => typeof share === "number") ? shares : undefined;
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}
