import type { MetricName, SubjectKind } from "../../../api/syntax/metric-definitions.ts";

/** The definition of one chart. A chart without data is not shown. */
export interface Panel {
  readonly title: string;
  readonly kind: SubjectKind;
  /**
   * (metric, label) pairs, all in the same unit. With an empty label, each service, node etc. gets its own named line.
   */
  readonly lines: readonly (readonly [MetricName, string])[];
  /** Also hide the chart while all its values are zero. */
  readonly hideIfZero?: boolean;
}

const panelFactory =
  (kind: SubjectKind) =>
  (title: string, ...lines: Panel["lines"]): Panel => ({ title, kind, lines });
const hiddenIfZero = (panel: Panel): Panel => ({ ...panel, hideIfZero: true });
const [service, node, volume, route] = [
  panelFactory("service"),
  panelFactory("node"),
  panelFactory("volume"),
  panelFactory("route"),
];
const traffic = (panel: typeof service) => [
  panel("Requests", ["requests", "all"], ["errors", "5xx"]),
  panel("Latency", ["p50", "median"], ["p95", "95th"], ["p99", "99th"], ["latency", "mean"]),
];

/** The charts of each page. */
export const panels = {
  stack: [
    service("Requests", ["requests", ""]),
    service("Latency, 95th percentile", ["p95", ""]),
    service("CPU", ["cpu", ""]),
    service("Memory", ["memory", ""]),
    hiddenIfZero(service("5xx errors", ["errors", ""])),
    hiddenIfZero(service("OOM kills", ["memoryKills", ""])),
    volume("Size of volumes", ["size", ""]),
    service("Running tasks", ["tasks", ""]),
  ],
  service: [
    ...traffic(service),
    service("CPU", ["cpu", "of a core"]),
    service("Memory", ["memory", "used"]),
    service("Task nearest its memory limit", ["nearestLimit", "of its limit"]),
    hiddenIfZero(service("OOM kills", ["memoryKills", "killed"])),
    hiddenIfZero(service("Throttling", ["throttled", "throttled"])),
    service("Network", ["received", "in"], ["sent", "out"]),
    service("Connections", ["connections", "new"]),
    service("Running tasks", ["tasks", "running"]),
    hiddenIfZero(service("Restarts", ["restarts", "in an hour"])),
  ],
  host: [
    node("CPU", ["hostCpu", "busy"], ["steal", "steal"]),
    node("Load", ["load", "load"]),
    node("Memory", ["hostMemory", "used"]),
    node("Disk", ["disk", "used"]),
    node("Free disk space", ["diskFree", "free"]),
    node("Pressure", ["cpuPressure", "CPU"], ["memoryPressure", "memory"], ["ioPressure", "disk"]),
    node("CPU of its tasks", ["cpu", "of a core"]),
    node("Memory of its tasks", ["memory", "used"]),
    node("Network of its tasks", ["received", "in"], ["sent", "out"]),
  ],
  // The services and volumes that use a host's resources.
  hostUsers: [
    service("CPU by service", ["cpu", ""]),
    service("Memory by service", ["memory", ""]),
    volume("Size of volumes", ["size", ""]),
  ],
  volume: [volume("Size", ["size", ""])],
  route: traffic(route),
  routes: [
    route("Requests", ["requests", ""]),
    route("Latency, 95th percentile", ["p95", ""]),
    route("5xx errors", ["errors", ""]),
  ],
} as const satisfies Record<string, readonly Panel[]>;
