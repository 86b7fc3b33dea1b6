import type {
  ClusterMetricsJson,
  CurrentTrafficJson,
  CurveJson,
  GroupMetricsJson,
  HostJson,
  MetricsHistoryJson,
  MetricsRowJson,
  TrafficJson,
  UsageJson,
} from "../../../api/wire/metrics.ts";
import { must } from "../../../base/assert.ts";
import type { GetMetricsHistoryResponse } from "../../../gen/skep/GetMetricsHistoryResponse.ts";
import type { GetMetricsResponse } from "../../../gen/skep/GetMetricsResponse.ts";
import type { HostUsage } from "../../../gen/skep/HostUsage.ts";
import type { MetricsPoint } from "../../../gen/skep/MetricsPoint.ts";
import type { MetricsRow } from "../../../gen/skep/MetricsRow.ts";
import type { Traffic } from "../../../gen/skep/Traffic.ts";
import type { Usage } from "../../../gen/skep/Usage.ts";
import { diskShareOf } from "../../../model/usage.ts";
import { nameFor, nodeStateNames } from "../fields/enum-names.ts";

export function clusterMetricsJson(metrics: GetMetricsResponse): ClusterMetricsJson {
  return {
    Nodes: metrics.nodes.map((node) => ({
      ...groupJson(must(node.row, "the node's values")),
      State: nameFor(nodeStateNames, node.state),
      TotalCPUs: node.nanoCpus / 1e9,
      TotalMemoryBytes: node.memoryBytes,
      ...(node.row?.host && { Host: hostJson(node.row.host) }),
      ...(node.strainKinds.length > 0 && { Strains: node.strainKinds }),
    })),
    Services: metrics.services.map((row) => ({
      ...groupJson(row),
      ...(row.state ? { State: row.state } : {}),
      ...(row.nearestLimit && {
        NearestLimit: {
          Task: row.nearestLimit.taskName,
          Share: rounded(row.nearestLimit.share, 4) ?? 0,
        },
      }),
    })),
    // Object.assign is several times as fast as a spread, and there may be thousands of tasks.
    Tasks: metrics.tasks.map((task) =>
      Object.assign(rowJson(must(task.row, "the task's values")), {
        ServiceID: task.serviceId,
        NodeID: task.nodeId,
        LimitCPUs: task.limitNanoCpus / 1e9,
        LimitMemoryBytes: task.limitMemoryBytes,
        ...(task.row?.state ? { State: task.row.state } : undefined),
      }),
    ),
    OmittedTasks: metrics.omittedTasks,
    Volumes: metrics.volumes.map(({ name, nodeId, stack, services, bytes }) => ({
      Name: name,
      NodeID: nodeId,
      Stack: stack,
      Services: services,
      SizeBytes: bytes,
    })),
  };
}

export function historyJson({
  stepSeconds,
  points,
}: GetMetricsHistoryResponse): MetricsHistoryJson {
  const usages = points.map(({ usage }) => usageJson(usage));
  const curve = (key: keyof UsageJson): CurveJson => usages.map((usage) => usage?.[key] ?? null);
  return {
    StepSeconds: stepSeconds,
    Times: points.map(({ time }) => time),
    CPUs: curve("CPUs"),
    MemoryBytes: curve("MemoryBytes"),
    ReceivedBytesPerSecond: curve("ReceivedBytesPerSecond"),
    SentBytesPerSecond: curve("SentBytesPerSecond"),
    ConnectionsPerSecond: curve("ConnectionsPerSecond"),
    MeasuredTasks: points.map(({ measuredTasks }) => rounded(measuredTasks, 0)),
    Restarts: points.map(({ restarts }) => rounded(restarts, 0)),
    ...(points.some(({ traffic }) => traffic) && { Traffic: trafficCurves(points) }),
  };
}

function hostJson(host: HostUsage): HostJson {
  return {
    CPU: rounded(host.cpu, 4),
    Steal: rounded(host.steal, 4),
    Load: rounded(host.load, 2),
    MemoryBytes: rounded(host.memoryBytes, 0),
    MemoryTotalBytes: rounded(host.memoryTotalBytes, 0),
    Disk: rounded(diskShareOf(host.diskUsedBytes, host.diskFreeBytes), 4),
    DiskUsedBytes: rounded(host.diskUsedBytes, 0),
    DiskFreeBytes: rounded(host.diskFreeBytes, 0),
    CPUPressure: rounded(host.cpuPressure, 4),
    MemoryPressure: rounded(host.memoryPressure, 4),
    IOPressure: rounded(host.ioPressure, 4),
  };
}

function groupJson(row: MetricsRow): GroupMetricsJson {
  return { ...rowJson(row), RunningTasks: row.runningTasks, MeasuredTasks: row.measuredTasks };
}

function rowJson({
  id,
  name,
  usage,
  restarts,
  traffic,
  memoryKills,
  throttled,
}: MetricsRow): MetricsRowJson {
  const row = {
    ID: id,
    Name: name,
    Usage: usageJson(usage),
    Restarts: restarts,
    ...(memoryKills ? { MemoryKills: memoryKills } : undefined),
    ...(throttled !== undefined && { Throttled: rounded(throttled, 4) ?? 0 }),
  };
  return traffic ? { ...row, Traffic: trafficJson(traffic) } : row;
}

export function trafficJson(traffic: Traffic): CurrentTrafficJson {
  const { percentiles: at } = traffic;
  return {
    RequestsPerSecond: rounded(traffic.requestsPerSecond, 2) ?? 0,
    ErrorsPerSecond: rounded(traffic.errorsPerSecond, 2) ?? 0,
    LatencyMs: rounded(traffic.latencyMs, 1),
    ...(traffic.waiting ? { Waiting: traffic.waiting } : undefined),
    ...(at && { P50Ms: at.p50Ms, P95Ms: at.p95Ms, P99Ms: at.p99Ms }),
  };
}

function trafficCurves(points: readonly MetricsPoint[]): Record<keyof TrafficJson, CurveJson> {
  const values = points.map(({ traffic }) => traffic && trafficJson(traffic));
  const curve = (key: keyof TrafficJson): CurveJson => values.map((value) => value?.[key] ?? null);
  return {
    RequestsPerSecond: curve("RequestsPerSecond"),
    ErrorsPerSecond: curve("ErrorsPerSecond"),
    LatencyMs: curve("LatencyMs"),
  };
}

function usageJson(usage: Usage | null): UsageJson | null {
  const cpus = usage && rounded(usage.cpus, 4);
  if (usage === null || cpus === null) return null;
  return {
    CPUs: cpus,
    MemoryBytes: Math.round(usage.memoryBytes),
    ReceivedBytesPerSecond: rounded(usage.receivedBytesPerSecond, 0),
    SentBytesPerSecond: rounded(usage.sentBytesPerSecond, 0),
    ConnectionsPerSecond: rounded(usage.connectionsPerSecond, 2),
  };
}

function rounded(value: number, decimals: number): number | null {
  return Number.isNaN(value) ? null : Math.round(value * 10 ** decimals) / 10 ** decimals;
}
