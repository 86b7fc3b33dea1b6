import type { MetricName } from "../../api/syntax/metric-definitions.ts";
import type { SubjectTimeSeriesJson, TimeSeriesResponseJson } from "../../api/wire/history.ts";
import type {
  ClusterMetricsJson,
  NodeMetricsJson,
  ServiceMetricsJson,
} from "../../api/wire/metrics.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { localTime, zonedTime } from "../../client/text/local-time.ts";
import { invalid } from "../../project/values/values.ts";
import { timeSeconds } from "../input/times.ts";
import type { Selection } from "./selection.ts";
import type { TopColumn } from "./table.ts";

/** Columns for which the metrics history has no data. */
const unrecorded = ["State", "Cores", "MemPerc"];
const finestStepSeconds = 10;
/** A safety limit on pagination, above what any cluster needs. */
const pagesMax = 50;

/** Parses `--at` as seconds since 1970. */
export function parseAtFlag(text: string, { view }: Selection, nowMs: number): number {
  const seconds = timeSeconds("--at", text, nowMs);
  if (seconds > nowMs / 1_000)
    throw invalid("--at", text, `a time before now, ${zonedTime(nowMs)}`);
  if (view !== "tasks") return seconds;
  throw invalidArgument(
    "the past of single tasks is not recorded; --at works with skep top services and skep top nodes",
  );
}

/**
 * Fetches the metrics of the time step (history bucket) that contains `seconds`, with a heading. Throws NOT_FOUND if
 * nothing was recorded.
 */
export async function fetchHistoricalMetrics(
  client: Pick<ApiClient, "swarm">,
  selection: Selection,
  seconds: number,
): Promise<{ metrics: ClusterMetricsJson; heading: string }> {
  let step = await fetchStep(client, seconds);
  // The current step may have no samples yet.
  // Each subject is a service or node with its time series.
  if (step.Subjects.length === 0 && Date.now() / 1_000 - seconds < finestStepSeconds) {
    step = await fetchStep(client, seconds - finestStepSeconds);
  }
  return toHistoricalMetrics(step, selection, seconds);
}

/** Converts one step of the time series to the format of live metrics. */
function toHistoricalMetrics(
  { Subjects, Times, StepSeconds }: TimeSeriesResponseJson,
  selection: Selection,
  seconds: number,
) {
  const at = zonedTime(seconds * 1_000);
  if (Subjects.length === 0) {
    const text = `nothing is recorded for ${at}; the record has the last 30 days, except for times without a leader`;
    throw new ClusterError("NOT_FOUND", text);
  }
  const subjectsOfKind = (kind: "service" | "node"): SubjectTimeSeriesJson[] => {
    const name = selection[kind];
    const found = Subjects.filter(
      ({ Kind, Name }) => Kind === kind && (name === "" || Name === name),
    );
    if (name === "" || found.length > 0) return found;
    throw new ClusterError(
      "NOT_FOUND",
      `no ${kind} with the full name ${name} is recorded for ${at}`,
    );
  };
  const { service, node, view } = selection;
  if ((view === "nodes" || node !== "") && !Subjects.some(({ Kind }) => Kind === "node")) {
    const text = `no node can be shown for ${at}; the metrics of nodes need the right "read"`;
    throw new ClusterError("NOT_FOUND", text);
  }
  const nodes = subjectsOfKind("node");
  const services = subjectsOfKind("service").filter(
    ({ Nodes }) => node === "" || Nodes.includes(node),
  );
  const hosts = nodes.filter(
    ({ Name }) => service === "" || services.some(({ Nodes }) => Nodes.includes(Name)),
  );
  const startMs = (Times[0] ?? seconds) * 1_000;
  // History has only totals per service and per node, so a filter by the other kind cannot narrow the values.
  const otherKindFilter = view === "nodes" ? service : node;
  const scopeNote = otherKindFilter === "" ? "" : `, of all tasks of these ${view}`;
  return {
    metrics: {
      Services: services.map(serviceRow),
      Nodes: hosts.map(nodeRow),
      Tasks: [],
      OmittedTasks: 0,
      Volumes: [],
    },
    heading: `Means from ${localTime(startMs)} to ${zonedTime(startMs + StepSeconds * 1_000)}${scopeNote}`,
  };
}

/** Drops unrecorded columns from tables. Templates still get those fields, as "-". */
export function historicalColumns(columns: readonly TopColumn[], isTable: boolean): TopColumn[] {
  return columns.flatMap((column) => {
    if (!unrecorded.includes(column.field)) return column;
    return isTable ? [] : { ...column, text: () => "-" };
  });
}

async function fetchStep(
  client: Pick<ApiClient, "swarm">,
  seconds: number,
): Promise<TimeSeriesResponseJson> {
  // The API reads `until=0` as now.
  const since = Math.max(1, Math.floor(seconds));
  const query = { since, until: since, points: 1, kind: "service,node" };
  let step = await client.swarm.timeSeries(query);
  for (let page = 1; step.Next !== undefined && page < pagesMax; page += 1) {
    const next = await client.swarm.timeSeries({ ...query, after: step.Next });
    step = { ...next, Subjects: [...step.Subjects, ...next.Subjects] };
  }
  return step;
}

function meansOf({ Curves: series }: SubjectTimeSeriesJson): (metric: MetricName) => number | null {
  return (metric) => series[metric]?.Mean[0] ?? null;
}

function serviceRow(subject: SubjectTimeSeriesJson): ServiceMetricsJson {
  const mean = meansOf(subject);
  const CPUs = mean("cpu");
  const MemoryKills = mean("memoryKills");
  const Throttled = mean("throttled");
  const Share = mean("nearestLimit");
  const RequestsPerSecond = mean("requests");
  const wholeMs = (metric: MetricName): number => Math.round(mean(metric) ?? 0);
  return {
    ID: "",
    Name: subject.Name,
    RunningTasks: Math.round(mean("tasks") ?? 0),
    MeasuredTasks: Math.round((mean("tasks") ?? 0) - (mean("unmeasured") ?? 0)),
    Restarts: Math.round(mean("restarts") ?? 0),
    Usage:
      CPUs === null
        ? null
        : {
            CPUs,
            MemoryBytes: mean("memory") ?? 0,
            ReceivedBytesPerSecond: mean("received"),
            SentBytesPerSecond: mean("sent"),
            ConnectionsPerSecond: mean("connections"),
          },
    ...(MemoryKills ? { MemoryKills } : {}),
    ...(Throttled !== null && { Throttled }),
    ...(Share !== null && { NearestLimit: { Task: "", Share } }),
    ...(RequestsPerSecond !== null && {
      Traffic: {
        RequestsPerSecond,
        ErrorsPerSecond: mean("errors") ?? 0,
        LatencyMs: mean("latency"),
        ...(mean("p95") !== null && {
          P50Ms: wholeMs("p50"),
          P95Ms: wholeMs("p95"),
          P99Ms: wholeMs("p99"),
        }),
      },
    }),
  };
}

function nodeRow(subject: SubjectTimeSeriesJson): NodeMetricsJson {
  const mean = meansOf(subject);
  return {
    ...serviceRow(subject),
    State: "",
    TotalCPUs: 0,
    TotalMemoryBytes: 0,
    Host: {
      CPU: mean("hostCpu"),
      Steal: mean("steal"),
      Load: mean("load"),
      // Only the used fraction is recorded and shown, so express it against a total of 1.
      MemoryBytes: mean("hostMemory"),
      MemoryTotalBytes: 1,
      Disk: mean("disk"),
      DiskUsedBytes: null,
      DiskFreeBytes: mean("diskFree"),
      CPUPressure: mean("cpuPressure"),
      MemoryPressure: mean("memoryPressure"),
      IOPressure: mean("ioPressure"),
    },
  };
}
