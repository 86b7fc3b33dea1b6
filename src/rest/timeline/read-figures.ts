import { setImmediate as nextTurn } from "node:timers/promises";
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
  /** The names of its services. */
  readonly services: ReadonlySet<string>;
  readonly isScopeKnown: boolean;
}

const points = 360;
const week = { stepSeconds: 4 * 3_600, points: 42 };
/** The time before the range that is read too, so that a figure is seen to rise at its very start. */
const lead = { share: 0.2, secondsMin: 600 };
/** Each service and each node has one of these while it is measured. */
const signsOfLife: readonly Measure[] = ["tasks", "hostCpu"];
const withRules = (...kinds: object[]) =>
  measureNames.filter((name) => kinds.some((kind) => name in kind));
const judged = [...signsOfLife, ...withRules(...Object.values(rules))];
/** Those of hosts, and what a neighbour can take away. */
const ofSurroundings: readonly Measure[] = [
  ...signsOfLife,
  ...withRules(rules.node),
  "cpu",
  "memory",
  "size",
  "received",
  "sent",
];

/** What a timeline keeps of a subject's curves. */
interface Judged {
  readonly names: SubjectJson;
  readonly measured: readonly boolean[];
  readonly unusual: readonly UnusualJson[];
}

/** Reads the curves of the scope, and then those of its nodes and neighbours. */
export async function readFigures(read: ReadPage, query: TimelineQuery): Promise<Figures> {
  const { since, until } = query;
  const range = { since: await startOfCurves(read, query), until };
  const { steps, subjects: own } = await judge(read, { ...query, ...range, measures: judged });
  const nodes = new Set(
    own.flatMap(({ names }) => (names.Kind === "node" ? [names.Name] : names.Nodes)),
  );
  const all = [...own];
  if ((query.stack || query.service) && nodes.size > 0) {
    const node = query.node || [...nodes].join();
    const { subjects } = await judge(read, { ...range, node, measures: ofSurroundings });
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
    unusual: concerning(inRange, query),
    gaps: gapsOf(coverage, since, until),
    nodes,
    services: new Set(own.flatMap(({ names }) => (names.Kind === "service" ? names.Name : []))),
    isScopeKnown: own.length > 0,
  };
}

async function judge(read: ReadPage, query: CurvesQuery & { readonly since: number }) {
  const earlier = await weekBefore(read, query);
  const subjects: Judged[] = [];
  let steps: Pick<CurvesJson, "Times" | "StepSeconds"> = { Times: [], StepSeconds: 0 };
  for await (const { Subjects, Times, StepSeconds } of pages(read, { ...query, points })) {
    steps = { Times, StepSeconds };
    for (const subject of Subjects) {
      await nextTurn();
      const { Curves: _, ...names } = subject;
      const unusual = unusualOf(subject, Times, earlier.get(keyOf(subject)));
      subjects.push({ names, measured: measuredSteps(subject), unusual });
    }
  }
  return { steps, subjects };
}

// What is younger than the range gets finer steps this way. One empty step stays, which shows the gap.
async function startOfCurves(read: ReadPage, query: TimelineQuery): Promise<number> {
  const leadSeconds = Math.max(lead.secondsMin, lead.share * (query.until - query.since));
  const since = Math.max(0, query.since - leadSeconds);
  let first = Infinity;
  for await (const page of pages(read, { ...query, since, points, measures: signsOfLife }))
    for (const subject of page.Subjects) {
      const time = page.Times[measuredSteps(subject).indexOf(true)] ?? Infinity;
      first = Math.min(first, time - page.StepSeconds);
    }
  return first === Infinity ? since : Math.max(since, first);
}

async function weekBefore(read: ReadPage, query: CurvesQuery & { readonly since: number }) {
  // A step that reached into the range would make the incident a part of the usual.
  const until = query.since - (query.since % week.stepSeconds);
  const since = Math.max(0, until - week.points * week.stepSeconds);
  const curves = new Map<string, SubjectCurvesJson["Curves"]>();
  for await (const page of pages(read, { ...query, since, until, points: week.points }))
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
