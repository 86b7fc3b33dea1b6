import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { killsOf, memoryLimitOf } from "../../model/memory-kills.ts";
import type { Counts } from "../../platform/monitoring/manager/metrics/counters.ts";
import {
  histogramBoundsMs,
  type RouteTotals,
} from "../../platform/monitoring/manager/metrics/latency/route-record.ts";
import type { Totals } from "../../platform/monitoring/manager/metrics/tally.ts";
import type { TrafficTotals } from "../../platform/monitoring/manager/metrics/traffic-records.ts";
import type { Family, Row } from "./exposition.ts";

// Never change these metric names: users' alert rules and dashboards depend on them.

interface UsageRow extends Row {
  readonly totals: Totals;
  readonly counts: Readonly<Counts>;
}
export type TrafficRow = Row & { readonly traffic: TrafficTotals | undefined };
export type TaskRow = UsageRow & TrafficRow & { readonly task: Task };
export type ServiceRow = UsageRow & { readonly desiredTasks: number | undefined };
export type NodeRow = UsageRow & { readonly node: Node };
export type VolumeRow = Row & { readonly bytes: number };
export type RouteRow = Row & { readonly totals: Readonly<RouteTotals> };

const usageFamilies: readonly Family<UsageRow>[] = [
  ["cpu_seconds_total", "Processor time of tasks", (r) => r.counts.cpuSeconds],
  [
    "memory_bytes",
    "Memory of tasks, without inactive page cache",
    (r) => r.totals.usage?.memoryBytes,
  ],
  ["network_receive_bytes_total", "What tasks have received", (r) => r.counts.receivedBytes],
  ["network_transmit_bytes_total", "What tasks have sent", (r) => r.counts.sentBytes],
  ["connections_total", "TCP connections that tasks have accepted", (r) => r.counts.connections],
];

const sumFamilies: readonly Family<UsageRow>[] = [
  ...usageFamilies,
  ["running_tasks", "Tasks that run", (r) => r.totals.runningTasks],
  ["measured_tasks", "Those with a current measurement", (r) => r.totals.measuredTasks],
  ["restarts_total", "Tasks that have ended and were replaced", (r) => r.counts.restarts],
  ["memory_kills_total", "Processes of tasks killed for memory", (r) => r.counts.memoryKills],
];

const throttled: Family<UsageRow> = [
  "cpu_throttled_ratio",
  "Share of periods in which a task reached its processor limit",
  (r) => r.totals.throttled,
];

export const trafficFamilies: readonly Family<TrafficRow>[] = [
  ["requests_total", "Requests of routes on all nodes", (r) => r.traffic?.requests],
  ["errors_total", "Those of the requests that got an answer of 5xx", (r) => r.traffic?.errors],
  [
    "response_seconds_total",
    "Their time until the answer began",
    (r) => r.traffic?.responseSeconds,
  ],
];

export const taskFamilies: readonly Family<TaskRow>[] = [
  ...usageFamilies,
  ...trafficFamilies,
  throttled,
  ["memory_kills_total", "Its processes killed for memory", (r) => killsOf(r.task)],
  ["memory_limit_bytes", "Its memory limit", (r) => memoryLimitOf(r.task.spec) || undefined],
  ["cpu_limit_cores", "Its processor limit", (r) => coresOf(r.task.spec?.resources?.limits)],
];

export const serviceFamilies: readonly Family<ServiceRow>[] = [
  ...sumFamilies,
  throttled,
  ["desired_tasks", "Tasks that should be running", (r) => r.desiredTasks],
  [
    "memory_limit_ratio",
    "Share of its memory limit that the fullest task uses",
    (r) => r.totals.nearestLimit?.share,
  ],
];

export const nodeFamilies: readonly Family<NodeRow>[] = [
  ...sumFamilies,
  ["up", "0 if the node is down", (r) => Number(r.node.status?.state !== "DOWN")],
  ["cpu_cores", "Cores that it offers to tasks", (r) => coresOf(r.node.description?.resources)],
];

export const hostFamilies: readonly Family<NodeRow>[] = [
  ["cpu_ratio", "Busy share of all cores", (r) => r.totals.host?.cpu],
  ["cpu_steal_ratio", "Share that the hypervisor took", (r) => r.totals.host?.steal],
  ["load1", "Load average of a minute", (r) => r.totals.host?.load],
  ["memory_used_bytes", "Memory that cannot be freed", (r) => r.totals.host?.memoryBytes],
  ["memory_size_bytes", "All memory", (r) => r.totals.host?.memoryTotalBytes],
  ["disk_used_bytes", "Use of the fullest data disk", (r) => r.totals.host?.diskUsedBytes],
  ["disk_free_bytes", "Room on the fullest data disk", (r) => r.totals.host?.diskFreeBytes],
  ["cpu_pressure_ratio", "Time with a wait for a core", (r) => r.totals.host?.cpuPressure],
  ["memory_pressure_ratio", "Time with a wait for memory", (r) => r.totals.host?.memoryPressure],
  ["io_pressure_ratio", "Time with a wait for a disk", (r) => r.totals.host?.ioPressure],
];

export const volumeFamilies: readonly Family<VolumeRow>[] = [
  ["size_bytes", "Size of a volume on a node", (r) => r.bytes],
];

export const routeFamilies: readonly Family<RouteRow>[] = [
  ["requests_total", "Requests on all nodes", (r) => r.totals.requests],
  ["errors_total", "Those of the requests that got an answer of 5xx", (r) => r.totals.errors],
  [
    "request_duration_seconds",
    "Time until the answer began",
    ({ totals }) => ({
      buckets: histogramBoundsMs.map((ms, index) => [ms / 1_000, totals.within[index] ?? 0]),
      count: totals.timed,
      sum: totals.latencySeconds,
    }),
  ],
];

function coresOf(resources: { readonly nanoCpus: number } | null | undefined): number | undefined {
  return resources?.nanoCpus ? resources.nanoCpus / 1e9 : undefined;
}
