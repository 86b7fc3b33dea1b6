import { curvePoints, measureNames } from "../../../../../api/syntax/measures.ts";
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

/** Reads one page of curves. The steps depend only on the range and on `points`, so they are the same on each page. */
export async function queryCurves(
  record: FrameTables,
  query: GetCurvesRequestInput,
): Promise<GetCurvesResponse> {
  return await record.inTurn(() => readPage(record, query));
}

async function readPage(
  record: FrameTables,
  query: GetCurvesRequestInput,
): Promise<GetCurvesResponse> {
  const untilMs = timeOr(query.untilMs, record.now() + 1);
  const range = { sinceMs: timeOr(query.sinceMs, untilMs - hourMs), untilMs };
  const points = Math.min(query.points || curvePoints.usual, curvePoints.max);
  const leastMs = await finestWholeStepMs(record, range, planSteps(range, points, 0).stepMs);
  const { startMs, stepMs, steps } = planSteps(range, points, leastMs);
  const page = new SubjectPage(steps, query.measures?.length ? query.measures : measureNames);
  const reader = new FrameReader((subject) =>
    isWanted(subject, query) ? page.sinkOf(subject) : undefined,
  );
  const whole = { sinceMs: startMs, untilMs: startMs + steps * stepMs };
  for await (const { timeMs, value } of framesOf(record, await findPieces(record, whole, stepMs))) {
    reader.read(value, Math.floor((timeMs - startMs) / stepMs));
  }
  const subjects = page.subjects().map((sums) => {
    const { services, nodes, ...names } = sums.subject;
    const curves = sums.curves();
    sums.clear();
    return { ...names, services: [...services], nodes: [...nodes], curves };
  });
  const last = subjects.at(-1);
  const next = last !== undefined && page.omitted > 0 ? subjectKey(last) : "";
  return { startMs, stepMs, steps, subjects, omittedSubjects: page.omitted, next };
}

export function isWanted(subject: Subject, query: GetCurvesRequestInput): boolean {
  const { kind, name, stack, services, nodes } = subject;
  if (query.name && query.name !== name) return false;
  if (query.stack && query.stack !== stack) return false;
  if (query.kinds?.length && !query.kinds.includes(kind)) return false;
  if (query.service && !(kind === "service" ? [name] : services).includes(query.service))
    return false;
  const places = kind === "node" ? [name] : nodes;
  if (query.node && !query.node.split(",").some((node) => places.includes(node))) return false;
  if (query.after && subjectKey(subject) <= query.after) return false;
  return !query.deployer || covers(query.deployer.rights ?? [], `deploy=${stack}`);
}

function timeOr(given: number | string | undefined, absentMs: number): number {
  return Math.max(0, typeof given === "number" && Number.isFinite(given) ? given : absentMs);
}
