import type {
  ClusterMetricsJson,
  CurrentTrafficJson,
  GroupMetricsJson,
  HostJson,
  MetricsHistoryJson,
  MetricsRowJson,
  TimeSeriesJson,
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
          Share: roundOrNull(row.nearestLimit.share, 4) ?? 0,
        },
      }),
    })),
    // Object.assign is several times as fast as a spread, and there may be thousands of tasks.
    Tasks: metrics.tasks.map((task) =>
      Object.assign(rowJson(must(task.row, "the task's values")), {
        ServiceID: task.serviceId,
        NodeID: task.nodeId,
        ...(task.hostname ? { Node: task.hostname } : undefined),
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
  const series = (key: keyof UsageJson): TimeSeriesJson =>
    usages.map((usage) => usage?.[key] ?? null);
  return {
    StepSeconds: stepSeconds,
    Times: points.map(({ time }) => time),
    CPUs: series("CPUs"),
    MemoryBytes: series("MemoryBytes"),
    ReceivedBytesPerSecond: series("ReceivedBytesPerSecond"),
    SentBytesPerSecond: series("SentBytesPerSecond"),
    ConnectionsPerSecond: series("ConnectionsPerSecond"),
    MeasuredTasks: points.map(({ measuredTasks }) => roundOrNull(measuredTasks, 0)),
    Restarts: points.map(({ restarts }) => roundOrNull(restarts, 0)),
    ...(points.some(({ traffic }) => traffic) && { Traffic: trafficSeries(points) }),
  };
}

function hostJson(host: HostUsage): HostJson {
  return {
    CPU: roundOrNull(host.cpu, 4),
    Steal: roundOrNull(host.steal, 4),
    Load: roundOrNull(host.load, 2),
    MemoryBytes: roundOrNull(host.memoryBytes, 0),
    MemoryTotalBytes: roundOrNull(host.memoryTotalBytes, 0),
    Disk: roundOrNull(diskShareOf(host.diskUsedBytes, host.diskFreeBytes), 4),
    DiskUsedBytes: roundOrNull(host.diskUsedBytes, 0),
    DiskFreeBytes: roundOrNull(host.diskFreeBytes, 0),
    CPUPressure: roundOrNull(host.cpuPressure, 4),
    MemoryPressure: roundOrNull(host.memoryPressure, 4),
    IOPressure: roundOrNull(host.ioPressure, 4),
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
    ...(throttled !== undefined && { Throttled: roundOrNull(throttled, 4) ?? 0 }),
  };
  return traffic ? { ...row, Traffic: trafficJson(traffic) } : row;
}

export function trafficJson(traffic: Traffic): CurrentTrafficJson {
  const { percentiles } = traffic;
  return {
    RequestsPerSecond: roundOrNull(traffic.requestsPerSecond, 2) ?? 0,
    ErrorsPerSecond: roundOrNull(traffic.errorsPerSecond, 2) ?? 0,
    LatencyMs: roundOrNull(traffic.latencyMs, 1),
    ...(traffic.waiting ? { Waiting: traffic.waiting } : undefined),
    ...(percentiles && {
      P50Ms: percentiles.p50Ms,
      P95Ms: percentiles.p95Ms,
      P99Ms: percentiles.p99Ms,
    }),
  };
}

function trafficSeries(points: readonly MetricsPoint[]): Record<keyof TrafficJson, TimeSeriesJson> {
  const values = points.map(({ traffic }) => traffic && trafficJson(traffic));
  const series = (key: keyof TrafficJson): TimeSeriesJson =>
    values.map((value) => value?.[key] ?? null);
  return {
    RequestsPerSecond: series("RequestsPerSecond"),
    ErrorsPerSecond: series("ErrorsPerSecond"),
    LatencyMs: series("LatencyMs"),
  };
}

function usageJson(usage: Usage | null): UsageJson | null {
  const cpus = usage && roundOrNull(usage.cpus, 4);
  if (usage === null || cpus === null) return null;
  return {
    CPUs: cpus,
    MemoryBytes: Math.round(usage.memoryBytes),
    ReceivedBytesPerSecond: roundOrNull(usage.receivedBytesPerSecond, 0),
    SentBytesPerSecond: roundOrNull(usage.sentBytesPerSecond, 0),
    ConnectionsPerSecond: roundOrNull(usage.connectionsPerSecond, 2),
  };
}

function roundOrNull(value: number, decimals: number): number | null {
  return Number.isNaN(value) ? null : Math.round(value * 10 ** decimals) / 10 ** decimals;
}
