import type { Measure, SubjectKind } from "../../api/syntax/measures.ts";

/** When a figure is unusual. */
export interface Rule {
  /** A value is high above `factor` times the usual one plus `margin`. The margin keeps small figures quiet. */
  readonly factor: number;
  readonly margin: number;
  /** The figure accumulates, so a slow rise must not become the usual. */
  readonly isLevel?: boolean;
  /** The first value of a new subject is too low to be the usual one. */
  readonly warmsUp?: boolean;
  /** From this value on it is shown, however usual. */
  readonly always?: number;
  /** A subject without a past is shown if it has this much from its start. */
  readonly whenNew?: number;
  /** A fall to a quarter is shown, if the figure is usually at least this. */
  readonly fallsFrom?: number;
}

const mib = 2 ** 20;
const latency = { factor: 2, margin: 50 };
const transfer = { factor: 4, margin: 2 * mib };
const pressure = { factor: 2, margin: 0.2, always: 0.8 };

/** The figures that are left out follow from these, or are in the journal. */
export const rules: Readonly<Record<SubjectKind, Readonly<Partial<Record<Measure, Rule>>>>> = {
  service: {
    cpu: { factor: 2, margin: 0.2, whenNew: 0.3 },
    memory: { factor: 1.5, margin: 16 * mib, isLevel: true, warmsUp: true, whenNew: 512 * mib },
    nearestLimit: { factor: 1, margin: 1, always: 0.9, isLevel: true },
    throttled: { factor: 2, margin: 0.2, whenNew: 0.5 },
    memoryKills: { factor: 0, margin: 0 },
    received: transfer,
    sent: transfer,
    connections: { factor: 4, margin: 50 },
    requests: { factor: 3, margin: 10, warmsUp: true, fallsFrom: 1 },
    errors: { factor: 3, margin: 0.1, whenNew: 0.1 },
    p95: latency,
  },
  route: { p95: latency },
  volume: {
    size: { factor: 1.2, margin: 32 * mib, isLevel: true, whenNew: 256 * mib, fallsFrom: 32 * mib },
  },
  node: {
    hostCpu: { factor: 1.5, margin: 0.3, always: 0.9 },
    steal: { factor: 2, margin: 0.1, always: 0.3 },
    load: { factor: 3, margin: 4 },
    hostMemory: { factor: 1, margin: 0.25, always: 0.9, isLevel: true },
    disk: { factor: 1, margin: 0.1, always: 0.9, isLevel: true },
    cpuPressure: pressure,
    memoryPressure: pressure,
    ioPressure: pressure,
  },
};
