import { type Measure, type SubjectKind, subjectKinds } from "../../api/syntax/measures.ts";
import type { CurvesJson, SubjectCurvesJson } from "../../api/wire/history.ts";
import type { SubjectCurves } from "../../gen/skep/SubjectCurves.ts";
import type { RestContext } from "../http/request.ts";

/** `CurvesJson` explains the fields. */
export interface CurvesQuery {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  readonly points?: number | undefined;
  readonly kind?: SubjectKind | readonly SubjectKind[] | undefined;
  readonly name?: string | undefined;
  readonly stack?: string | undefined;
  readonly service?: string | undefined;
  readonly node?: string | undefined;
  readonly measures?: readonly Measure[] | undefined;
  readonly after?: string | undefined;
}

/**
 * One page of the curves that the caller may see, with at most 100,000 steps in all. To read every subject in bounded
 * memory, repeat the call with `after` set to the answer's `Next` until that is absent. The pages of another range may
 * end at other subjects.
 */
export async function readCurves(
  { backend }: Pick<RestContext, "backend">,
  query: CurvesQuery,
): Promise<CurvesJson> {
  const { since, until } = query;
  const { startMs, stepMs, steps, subjects, omittedSubjects, next } =
    await backend.cluster.getCurves({
      ...(since !== undefined && { sinceMs: since * 1_000 }),
      ...(until !== undefined && { untilMs: until * 1_000 }),
      points: query.points ?? 0,
      name: query.name ?? "",
      stack: query.stack ?? "",
      service: query.service ?? "",
      node: query.node ?? "",
      after: query.after ?? "",
      kinds: [query.kind ?? []].flat(),
      measures: [...(query.measures ?? [])],
    });
  return {
    StepSeconds: stepMs / 1_000,
    Times: Array.from({ length: steps }, (_, step) => (startMs + step * stepMs) / 1_000),
    Subjects: subjects.flatMap(subjectJson),
    OmittedSubjects: omittedSubjects,
    ...(next !== "" && { Next: next }),
  };
}

function subjectJson({
  kind,
  name,
  stack,
  services,
  nodes,
  curves,
}: SubjectCurves): SubjectCurvesJson[] {
  const Kind = subjectKinds.find((known) => known === kind);
  if (Kind === undefined) return [];
  const Curves = Object.fromEntries(
    curves.map(({ measure, means, peaks }) => [
      measure,
      { Mean: means.map(rounded), Peak: peaks.map(rounded) },
    ]),
  );
  return [{ Kind, Name: name, Stack: stack, Services: services, Nodes: nodes, Curves }];
}

function rounded(value: number): number | null {
  if (Number.isNaN(value)) return null;
  return value >= 1_000 ? Math.round(value) : Math.round(value * 10_000) / 10_000;
}
