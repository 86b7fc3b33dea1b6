import { type Measure, measureNames } from "../../api/syntax/measures.ts";
import type {
  CurvesJson,
  GapJson,
  SubjectCurvesJson,
  SubjectJson,
  UnusualJson,
} from "../../api/wire/history.ts";
import type { CurvesQuery } from "../history/read-curves.ts";
import { gapsOf } from "./gaps.ts";
import { rules } from "./rules.ts";
import { concerning, isInScope, type Scope } from "./scope.ts";
import { unusualOf } from "./unusual.ts";

export type ReadPage = (query: CurvesQuery) => Promise<CurvesJson>;

export interface TimelineQuery extends Scope {
  readonly since: number;
  readonly until: number;
}

export interface Figures {
  readonly stepSeconds: number;
  readonly unusual: readonly UnusualJson[];
  readonly gaps: readonly GapJson[];
  /** Where the scope ran. */
  readonly nodes: ReadonlySet<string>;
  readonly isScopeKnown: boolean;
}

const points = 360;
const week = { stepSeconds: 4 * 3_600, points: 42 };
/** The time before the range that is read too, so that a figure is seen to rise at its very start. */
const lead = { share: 0.2, secondsMin: 600 };
/** Each service and each node has one of these while it is measured. */
const signsOfLife: readonly Measure[] = ["tasks", "hostCpu"];
const judged = measureNames.filter((name) => Object.values(rules).some((kind) => name in kind));

/** Reads the curves of a range page by page, and keeps only what a timeline says of them. */
export async function readFigures(read: ReadPage, query: TimelineQuery): Promise<Figures> {
  const { since, until, node } = query;
  const start = await startOfCurves(read, query);
  const earlier = await weekBefore(read, start, node);
  const unusual: UnusualJson[] = [];
  const own: SubjectJson[] = [];
  const any: boolean[] = [];
  const byNode = new Map<string, boolean[]>();
  let steps: Pick<CurvesJson, "Times" | "StepSeconds"> = { Times: [], StepSeconds: 0 };
  const measures = [...judged, ...signsOfLife];
  for await (const page of pages(read, { since: start, until, node, points, measures })) {
    steps = page;
    for (const subject of page.Subjects) {
      const { Curves, ...names } = subject;
      const measured = measuredSteps(subject);
      for (const [index, is] of measured.entries()) any[index] ||= is;
      if (names.Kind === "node" && Curves.hostCpu) byNode.set(names.Name, measured);
      if (isInScope(names, query)) own.push(names);
      unusual.push(...unusualOf(subject, page.Times, earlier.get(keyOf(subject))));
    }
  }
  const nodes = new Set(own.flatMap(({ Kind, Name, Nodes }) => (Kind === "node" ? [Name] : Nodes)));
  const coverage = {
    times: steps.Times,
    any: steps.Times.map((_, index) => any[index] === true),
    nodes: new Map([...byNode].filter(([name]) => nodes.has(name))),
  };
  const inRange = unusual.filter(({ To }) => To === null || To > since);
  return {
    stepSeconds: steps.StepSeconds,
    unusual: concerning(inRange, query, nodes),
    gaps: gapsOf(coverage, since, until),
    nodes,
    isScopeKnown: own.length > 0,
  };
}

// A swarm that is younger than the range gets finer steps this way. One empty step stays, which shows the gap.
async function startOfCurves(
  read: ReadPage,
  { since, until, node }: TimelineQuery,
): Promise<number> {
  const start = Math.max(0, since - Math.max(lead.secondsMin, lead.share * (until - since)));
  let first = Infinity;
  for await (const page of pages(read, {
    since: start,
    until,
    node,
    points,
    measures: signsOfLife,
  }))
    for (const subject of page.Subjects) {
      const time = page.Times[measuredSteps(subject).indexOf(true)] ?? Infinity;
      first = Math.min(first, time - page.StepSeconds);
    }
  return first === Infinity ? start : Math.max(start, first);
}

async function weekBefore(read: ReadPage, start: number, node: string) {
  // A step that reached into the range would make the incident a part of the usual.
  const until = start - (start % week.stepSeconds);
  const since = Math.max(0, until - week.points * week.stepSeconds);
  const curves = new Map<string, SubjectCurvesJson["Curves"]>();
  for await (const page of pages(read, {
    since,
    until,
    node,
    points: week.points,
    measures: judged,
  }))
    for (const subject of page.Subjects) curves.set(keyOf(subject), subject.Curves);
  return curves;
}

async function* pages(read: ReadPage, query: CurvesQuery): AsyncGenerator<CurvesJson> {
  let after: string | undefined;
  do {
    const page = await read({ ...query, after });
    yield page;
    after = page.Next;
  } while (after !== undefined);
}

function measuredSteps({ Curves }: SubjectCurvesJson): boolean[] {
  return (Curves.hostCpu ?? Curves.tasks)?.Mean.map((value) => value !== null) ?? [];
}

function keyOf({ Kind, Stack, Name }: SubjectJson): string {
  return `${Kind} ${Stack} ${Name}`;
}
