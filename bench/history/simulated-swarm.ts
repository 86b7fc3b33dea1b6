import { createHash } from "node:crypto";
import type { MetricName } from "../../src/api/syntax/metric-definitions.ts";
import type { Reading, Subject } from "../../src/platform/monitoring/manager/metrics/reading.ts";

const sums: MetricName[] = [
  "cpu",
  "memory",
  "received",
  "sent",
  "connections",
  "tasks",
  "unmeasured",
  "restarts",
  "memoryKills",
];
const traffic: MetricName[] = ["requests", "errors", "latency", "p50", "p95", "p99"];
const host: MetricName[] = ["hostCpu", "steal", "load", "hostMemory", "disk", "diskFree"];
const measuresOf: Record<Subject["kind"], MetricName[]> = {
  service: [...sums, ...traffic, "nearestLimit", "throttled"],
  node: [...sums, ...host, "cpuPressure", "memoryPressure", "ioPressure"],
  volume: ["size"],
  route: traffic,
};

const word = (seed: string): string => createHash("sha256").update(seed).digest("hex").slice(0, 6);
const hostname = (index: number): string => `host-${word(`node ${index % 50}`)}`;

/** 50 nodes, and 200 services in 40 stacks. Each service runs on three nodes, and has a volume and a route. */
export const subjects: readonly Subject[] = [
  ...Array.from(
    { length: 50 },
    (_, index): Subject => ({
      kind: "node",
      name: hostname(index),
      stack: "",
      services: [],
      nodes: [],
    }),
  ),
  ...Array.from({ length: 200 }, (_, index): Subject[] => {
    const stack = word(`stack ${index % 40}`);
    const name = `${stack}_${word(`service ${index}`)}`;
    const nodes = [index, index + 7, index + 19].map(hostname);
    return [
      { kind: "service", name, stack, services: [], nodes },
      { kind: "volume", name: `${name}-data`, stack, services: [name], nodes: nodes.slice(0, 1) },
      { kind: "route", name: `${word(name)}.example.com/`, stack, services: [name], nodes: [] },
    ];
  }).flat(),
];

/** A random value for every measure of every subject. */
export function randomReadings(): Reading[] {
  return subjects.map((subject) => {
    const values: Partial<Record<MetricName, number>> = {};
    for (const measure of measuresOf[subject.kind]) values[measure] = Math.random() * 1e6;
    return { subject, values };
  });
}
