import { metricNames, timeSeriesPoints } from "../../../../../api/syntax/metric-definitions.ts";
import { covers } from "../../../../../api/syntax/users/rights.ts";
import type { GetCurvesRequestInput } from "../../../../../gen/skep/GetCurvesRequest.ts";
import type { GetCurvesResponse } from "../../../../../gen/skep/GetCurvesResponse.ts";
import type { Subject } from "../../metrics/reading.ts";
import { FrameReader } from "./frame.ts";
import { type FrameTables, findPieces, finestWholeStepMs, framesOf } from "./pieces.ts";
import { SubjectPage } from "./subject-page.ts";
import { subjectKey } from "./subject-sums.ts";
import { planSteps } from "./tiers.ts";

const hourMs = 3_600_000;

/**
 * Reads one page of time series ("curves" in the API). The steps depend only on the range and `points`, so all pages
 * align.
 */
export async function queryTimeSeries(
  history: FrameTables,
  query: GetCurvesRequestInput,
): Promise<GetCurvesResponse> {
  // Long reads run one at a time.
  return await history.inTurn(() => readPage(history, query));
}

async function readPage(
  history: FrameTables,
  query: GetCurvesRequestInput,
): Promise<GetCurvesResponse> {
  const untilMs = timeOr(query.untilMs, history.now() + 1);
  const range = { sinceMs: timeOr(query.sinceMs, untilMs - hourMs), untilMs };
  const points = Math.min(query.points || timeSeriesPoints.usual, timeSeriesPoints.max);
  const idealStepMs = planSteps(range, points, 0).stepMs;
  // The step must be coarser if the finer data has expired for part of the range.
  const stepMsMin = await finestWholeStepMs(history, range, idealStepMs);
  const { startMs, stepMs, steps } = planSteps(range, points, stepMsMin);
  const page = new SubjectPage(steps, query.measures?.length ? query.measures : metricNames);
  const reader = new FrameReader((subject) =>
    matchesSeriesQuery(subject, query) ? page.sinkOf(subject) : undefined,
  );
  const alignedRange = { sinceMs: startMs, untilMs: startMs + steps * stepMs };
  const pieces = await findPieces(history, alignedRange, stepMs);
  for await (const { timeMs, value } of framesOf(history, pieces)) {
    reader.read(value, Math.floor((timeMs - startMs) / stepMs));
  }
  const subjects = page.subjects().map((sums) => {
    const { services, nodes, ...names } = sums.subject;
    const series = sums.toSeries();
    sums.clear();
    return { ...names, services: [...services], nodes: [...nodes], curves: series };
  });
  const last = subjects.at(-1);
  const next = last !== undefined && page.omitted > 0 ? subjectKey(last) : "";
  return { startMs, stepMs, steps, subjects, omittedSubjects: page.omitted, next };
}

export function matchesSeriesQuery(subject: Subject, query: GetCurvesRequestInput): boolean {
  const { kind, name, stack, services, nodes } = subject;
  if (query.name && query.name !== name) return false;
  if (query.stack && query.stack !== stack) return false;
  if (query.kinds?.length && !query.kinds.includes(kind)) return false;
  const serviceNames = kind === "service" ? [name] : services;
  if (query.service && !serviceNames.includes(query.service)) return false;
  const hostnames = kind === "node" ? [name] : nodes;
  if (query.node && !query.node.split(",").some((node) => hostnames.includes(node))) return false;
  if (query.after && subjectKey(subject) <= query.after) return false;
  // A user who may only deploy certain stacks sees only those.
  return !query.deployer || covers(query.deployer.rights ?? [], `deploy=${stack}`);
}

function timeOr(value: number | string | undefined, defaultMs: number): number {
  return Math.max(0, typeof value === "number" && Number.isFinite(value) ? value : defaultMs);
}
