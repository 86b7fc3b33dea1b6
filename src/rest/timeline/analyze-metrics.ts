import { setImmediate as nextTurn } from "node:timers/promises";
import { type MetricName, metricNames } from "../../api/syntax/metric-definitions.ts";
import type {
  AnomalyJson,
  GapJson,
  SubjectJson,
  SubjectTimeSeriesJson,
  TimeSeriesResponseJson,
} from "../../api/wire/history.ts";
import { collectGarbage } from "../../base/collect-garbage.ts";
import type { TimeSeriesQuery } from "../history/read-time-series.ts";
import { findAnomalies } from "./anomalies.ts";
import { findMetricGaps } from "./gaps.ts";
import { anomalyRules } from "./rules.ts";
import { isInScope, rankAnomalies, type Scope } from "./scope.ts";

export type ReadPage = (query: TimeSeriesQuery) => Promise<TimeSeriesResponseJson>;

export interface TimelineQuery extends Scope {
  readonly since: number;
  readonly until: number;
}

/** The anomalies and gaps in the metrics of a scope, which is a stack, service or node. */
export interface MetricsAnalysis {
  readonly stepSeconds: number;
  readonly unusual: readonly AnomalyJson[];
  readonly gaps: readonly GapJson[];
  /** The nodes on which the scope's tasks ran. */
  readonly nodes: ReadonlySet<string>;
  /** The names of the scope's services. */
  readonly services: ReadonlySet<string>;
  readonly isScopeKnown: boolean;
}

/**
 * The number of time steps that are requested for the analyzed range. Above `subjectsAtMax`, it falls as the subjects
 * grow, because each page of subjects reads all rows of the range again.
 */
const resolution = { pointsMax: 360, pointsMin: 60, subjectsAtMax: 100 };
/** The week before the range, from which the usual values are derived. */
const baselineWeek = { stepSeconds: 4 * 3_600, points: 42 };
/** Extra time that is read before the range, so that a rise at the very start of the range is detected. */
const lead = { share: 0.2, secondsMin: 600 };
/** Metrics that every service or node reports for as long as it is monitored. */
const presenceMetrics: readonly MetricName[] = ["tasks", "hostCpu"];
const metricsWithRules = (...kinds: object[]) =>
  metricNames.filter((name) => kinds.some((kind) => name in kind));
const scopeMetrics = [...presenceMetrics, ...metricsWithRules(...Object.values(anomalyRules))];
/** Host metrics, and the shared resources that other services on the same nodes compete for. */
const neighbourMetrics: readonly MetricName[] = [
  ...presenceMetrics,
  ...metricsWithRules(anomalyRules.node),
  "cpu",
  "memory",
  "size",
  "received",
  "sent",
];

/** The analysis of one subject: a service, route, volume or node. */
interface SubjectAnalysis {
  readonly names: SubjectJson;
  /** For each time step, whether it has a sample. */
  readonly measured: readonly boolean[];
  readonly unusual: readonly AnomalyJson[];
}

/** Analyzes the time series of the scope, and then those of its nodes and of the other services on them. */
export async function analyzeMetrics(
  read: ReadPage,
  query: TimelineQuery,
): Promise<MetricsAnalysis> {
  const { since, until } = query;
  const points = pointsFor(await countSubjects(read, query));
  const range = { since: await findFirstSampleTime(read, query, points), until, points };
  const { steps, subjects: inScope } = await analyzeSubjects(read, {
    ...query,
    ...range,
    measures: scopeMetrics,
  });
  const nodes = new Set(
    inScope.flatMap(({ names }) => (names.Kind === "node" ? [names.Name] : names.Nodes)),
  );
  const all = [...inScope];
  if ((query.stack || query.service) && nodes.size > 0) {
    const node = query.node || [...nodes].join();
    const { subjects } = await analyzeSubjects(read, {
      ...range,
      node,
      measures: neighbourMetrics,
    });
    all.push(...subjects.filter(({ names }) => !isInScope(names, query)));
  }
  const hosts = all.filter(({ names }) => names.Kind === "node");
  const coverage = {
    times: steps.Times,
    any: steps.Times.map((_, index) => all.some(({ measured }) => measured[index])),
    nodes: new Map(hosts.map(({ names, measured }) => [names.Name, measured])),
  };
  const inRange = all
    .flatMap(({ unusual }) => unusual)
    .filter(({ To }) => To === null || To > since);
  return {
    stepSeconds: steps.StepSeconds,
    unusual: rankAnomalies(inRange, query),
    gaps: findMetricGaps(coverage, since, until),
    nodes,
    services: new Set(inScope.flatMap(({ names }) => (names.Kind === "service" ? names.Name : []))),
    isScopeKnown: inScope.length > 0,
  };
}

/** The number of time steps for so many services and nodes. */
function pointsFor(subjects: number): number {
  const { pointsMax, pointsMin, subjectsAtMax } = resolution;
  return Math.min(
    pointsMax,
    Math.max(pointsMin, Math.floor((pointsMax * subjectsAtMax) / subjects)),
  );
}

async function countSubjects(read: ReadPage, query: TimelineQuery): Promise<number> {
  const points = resolution.pointsMin;
  const { Subjects, OmittedSubjects } = await read({ ...query, points, measures: presenceMetrics });
  return Subjects.length + OmittedSubjects;
}

async function analyzeSubjects(
  read: ReadPage,
  query: TimeSeriesQuery & { readonly since: number },
) {
  const baseline = await readBaselineWeek(read, query);
  const subjects: SubjectAnalysis[] = [];
  let steps: Pick<TimeSeriesResponseJson, "Times" | "StepSeconds"> = { Times: [], StepSeconds: 0 };
  for await (const { Subjects, Times, StepSeconds } of pages(read, query)) {
    steps = { Times, StepSeconds };
    for (const subject of Subjects) {
      await nextTurn(); // Yields to the event loop.
      // `Curves` is the API's name for the time series, by metric.
      const { Curves: _, ...names } = subject;
      const unusual = findAnomalies(subject, Times, baseline.get(keyOf(subject)));
      subjects.push({ names, measured: measuredSteps(subject), unusual });
    }
  }
  return { steps, subjects };
}

// Starting at the first sample gives finer steps when the scope is younger than the range. One empty step is kept to
// show the gap.
async function findFirstSampleTime(
  read: ReadPage,
  query: TimelineQuery,
  points: number,
): Promise<number> {
  const leadSeconds = Math.max(lead.secondsMin, lead.share * (query.until - query.since));
  const since = Math.max(0, query.since - leadSeconds);
  let first = Infinity;
  for await (const page of pages(read, { ...query, since, points, measures: presenceMetrics }))
    for (const subject of page.Subjects) {
      const time = page.Times[measuredSteps(subject).indexOf(true)] ?? Infinity;
      first = Math.min(first, time - page.StepSeconds);
    }
  return first === Infinity ? since : Math.max(since, first);
}

async function readBaselineWeek(
  read: ReadPage,
  query: TimeSeriesQuery & { readonly since: number },
) {
  // End on a step boundary: a step that overlapped the range would make the incident part of the baseline.
  const until = query.since - (query.since % baselineWeek.stepSeconds);
  const since = Math.max(0, until - baselineWeek.points * baselineWeek.stepSeconds);
  const seriesBySubject = new Map<string, SubjectTimeSeriesJson["Curves"]>();
  for await (const page of pages(read, { ...query, since, until, points: baselineWeek.points }))
    for (const subject of page.Subjects) seriesBySubject.set(keyOf(subject), subject.Curves);
  return seriesBySubject;
}

async function* pages(
  read: ReadPage,
  query: TimeSeriesQuery,
): AsyncGenerator<TimeSeriesResponseJson> {
  let after: string | undefined;
  do {
    const page = await read({ ...query, after });
    yield page;
    // Otherwise V8 lets the heap grow by the size of all pages.
    if (page.Next !== undefined) collectGarbage("young");
    after = page.Next;
  } while (after !== undefined);
}

function measuredSteps({ Curves }: SubjectTimeSeriesJson): boolean[] {
  return (Curves.hostCpu ?? Curves.tasks)?.Mean.map((value) => value !== null) ?? [];
}

function keyOf({ Kind, Stack, Name }: SubjectJson): string {
  return `${Kind} ${Stack} ${Name}`;
}
