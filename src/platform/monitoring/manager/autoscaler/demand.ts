import type { AutoscalePolicy } from "../../../../api/syntax/autoscale/policy.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { basisOf, type UtilizationBasis } from "../../../../model/autoscale.ts";
import type { RequestRate, TaskSample } from "../metrics/task-samples.ts";

/** The outcome of a Prometheus query, with the monotonic time at which it was sent. */
export type QueryResult = { readonly atMs: number } & (
  | { readonly value: number }
  | { readonly error: string }
);

/** What is known about the load of a service. */
export interface Measurements {
  /** The samples of each task that has a node, oldest first. Tasks without a node cannot have any load. */
  readonly tasks: readonly (readonly TaskSample[])[];
  readonly query: QueryResult | undefined;
  readonly requests: RequestRate;
}

/** What one metric asks for. */
export interface Demand {
  /** The number of tasks, not rounded, at which the measured load would meet the target. */
  readonly replicas: number;
  /** False if measurements are missing, so that the real load may be higher. */
  readonly isComplete: boolean;
  readonly reason: string;
}

/** A metric that agents measure. Values and target have the unit that the user wrote. */
interface TaskMetric {
  readonly name: string;
  readonly target: number;
  readonly unit: string;
  /** The words that follow a measured value. */
  readonly suffix: string;
  read(sample: TaskSample): number | undefined;
}

/** A task's load is the mean of this many samples, which span ten seconds. */
const samplesAveraged = 2;
/** Older measurements count as missing. */
const ageMaxMs = 20_000;
const oneCore: UtilizationBasis = { amount: 1e9, name: "one core" };
const mebibyte = 2 ** 20;

/** Computes the replica count that each metric in the policy calls for. */
export function demandsOf(
  policy: AutoscalePolicy,
  spec: ServiceSpec | null,
  { tasks, query, requests }: Measurements,
  monotonicMs: number,
): Demand[] {
  const oldestMs = monotonicMs - ageMaxMs;
  const demands = [...taskMetrics(policy, spec)].map((metric) =>
    taskDemand(metric, tasks, oldestMs),
  );
  if (policy.requestsPerSecond) demands.push(requestDemand(policy.requestsPerSecond, requests));
  if (policy.query) demands.push(queryDemand(policy.query.target, query, oldestMs));
  return demands;
}

function* taskMetrics(policy: AutoscalePolicy, spec: ServiceSpec | null): Generator<TaskMetric> {
  const { cpuPercent, memory, connectionsPerSecond } = policy;
  if (cpuPercent !== undefined) {
    const { amount, name } = basisOf(spec, "nanoCpus") ?? oneCore;
    const read = ({ cpus }: TaskSample): number => (100 * cpus * 1e9) / amount;
    yield { name: "cpu", target: cpuPercent, unit: "%", suffix: `of ${name}`, read };
  }
  const basis = basisOf(spec, "memoryBytes");
  if (memory && "bytes" in memory) {
    const read = ({ memoryBytes }: TaskSample): number => memoryBytes / mebibyte;
    yield {
      name: "memory",
      target: memory.bytes / mebibyte,
      unit: "MiB",
      suffix: "per task",
      read,
    };
  } else if (memory && basis) {
    const read = ({ memoryBytes }: TaskSample): number => (100 * memoryBytes) / basis.amount;
    yield { name: "memory", target: memory.percent, unit: "%", suffix: `of ${basis.name}`, read };
  }
  if (connectionsPerSecond !== undefined) {
    yield {
      name: "the connection rate",
      target: connectionsPerSecond,
      unit: "/s",
      suffix: "per task",
      read: (sample) => sample.connectionsPerSecond,
    };
  }
}

// Tasks without samples add nothing to the sum, so starting tasks never trigger more scaling.
function taskDemand(metric: TaskMetric, tasks: Measurements["tasks"], oldestMs: number): Demand {
  const { name, target, unit, suffix } = metric;
  const loads = tasks.flatMap((samples) => loadOf(metric, samples, oldestMs) ?? []);
  if (loads.length === 0) return unknownDemand("no task has recent measurements");
  const total = sum(loads);
  const missing = tasks.length - loads.length;
  const gap =
    missing === 0 ? "" : `, without recent measurements of ${missing} of ${tasks.length} tasks`;
  return {
    replicas: total / target,
    isComplete: missing === 0,
    reason: `${name} is ${rounded(total / loads.length)}${unit} ${suffix} (target ${rounded(target)}${unit})${gap}`,
  };
}

function loadOf(
  metric: TaskMetric,
  samples: readonly TaskSample[],
  oldestMs: number,
): number | undefined {
  // Skip the first sample. It includes startup work, and load that is also counted in older tasks' samples.
  const values = samples
    .slice(1)
    .slice(-samplesAveraged)
    .filter(({ atMs }) => atMs >= oldestMs)
    .flatMap((sample) => metric.read(sample) ?? [])
    .filter(Number.isFinite);
  return values.length === samplesAveraged ? sum(values) / samplesAveraged : undefined;
}

// The proxies count the whole load, however many tasks are ready for it.
function requestDemand(target: number, { perSecond, isComplete }: RequestRate): Demand {
  const gap = isComplete ? "" : ", as far as this new leader knows";
  const reason = `the routes get ${rounded(perSecond)} requests/s (target ${target} per task)${gap}`;
  return { replicas: perSecond / target, isComplete, reason };
}

function queryDemand(target: number, result: QueryResult | undefined, oldestMs: number): Demand {
  if (result === undefined || result.atMs < oldestMs)
    return unknownDemand("the query has no recent result");
  if ("error" in result) return unknownDemand(`the query failed: ${result.error}`);
  const reason = `the query returns ${rounded(result.value)} (target ${target} per task)`;
  return { replicas: result.value / target, isComplete: true, reason };
}

function unknownDemand(reason: string): Demand {
  return { replicas: 0, isComplete: false, reason };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function rounded(value: number): number {
  return Number(value.toFixed(value < 10 ? 2 : 0));
}
