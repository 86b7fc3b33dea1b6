import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { SetSilenceRequest } from "../../../../gen/skep/SetSilenceRequest.ts";
import type { Silence } from "../../../../gen/skep/Silence.ts";
import { durationMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { levelOf, levels } from "./levels.ts";
import { missingManagersOf } from "./node-problems.ts";
import { nodeSubject, problemKinds, problemOf } from "./problem.ts";

const silencesMax = 100;
const durationMsMax = 30 * 86_400_000;

/** The silences that have not expired. */
export function silencesOf(view: Pick<StoreView, "cluster">, nowMs: number): Silence[] {
  return view.cluster()?.silences?.list.filter(({ untilMs }) => untilMs > nowMs) ?? [];
}

/** Whether a silence matches a problem. A stack name matches all of its objects, and a site name all of its routes. */
export function covers({ kind, name }: Pick<Silence, "kind" | "name">, problem: Problem): boolean {
  const matchesKind = kind === "" || kind === problem.kind;
  const matchesName = name === "" || [problem.name, problem.stack, problem.site].includes(name);
  return matchesKind && matchesName;
}

/** When the problem's alert is no longer suppressed, or 0 if it is not silenced. */
export function silenceEndMs(
  view: StoreView,
  silences: readonly Silence[],
  problem: Problem,
  problemsById: ReadonlyMap<string, Problem>,
): number {
  if (problem.kind !== "quorum")
    return lastEndMs(silences.filter((silence) => isSilencedBy(silence, problem, problemsById)));
  // The quorum's cause is no guide: it names only one missing manager, and none that is drained.
  const ends = missingManagersOf(view).map((node) => absenceEndMs(silences, node));
  const ownEndMs = lastEndMs(silences.filter((silence) => covers(silence, problem)));
  return Math.max(ownEndMs, ends.length > 0 ? Math.min(...ends) : 0);
}

/** The missing managers that no silence covers. */
export function unexpectedAbsences(view: StoreView, nowMs: number): Node[] {
  const silences = silencesOf(view, nowMs);
  return missingManagersOf(view).filter((node) => absenceEndMs(silences, node) === 0);
}

/** The problems that a new silence covers by itself. */
export function coveredProblems(
  view: StoreView,
  { kind, name }: SetSilenceRequest,
  problems: readonly Problem[],
): Problem[] {
  const byId = new Map(problems.map((problem) => [problem.id, problem]));
  const silence = { kind, name, levelMax: levels.outage, untilMs: Infinity };
  return problems.filter((problem) => silenceEndMs(view, [silence], problem, byId) > 0);
}

/** A silence applies to matching problems and their consequences, up to its maximum severity level. */
function isSilencedBy(
  silence: Omit<Silence, "untilMs">,
  problem: Problem,
  problemsById: ReadonlyMap<string, Problem>,
): boolean {
  const rootCause = problemsById.get(problem.causeId ?? "");
  // Without `levelMax`, the limit is the current level of the matching problem.
  return [problem, rootCause].some(
    (candidate) =>
      candidate &&
      covers(silence, candidate) &&
      levelOf(problem) <= (silence.levelMax ?? levelOf(candidate)),
  );
}

/** The problems that a silence request matches, and their consequences. They set the level of the silence. */
export function requestedProblems(
  { kind, name }: SetSilenceRequest,
  problems: readonly Problem[],
): Problem[] {
  const byId = new Map(problems.map((problem) => [problem.id, problem]));
  return problems.filter((problem) =>
    isSilencedBy({ kind, name, levelMax: levels.outage }, problem, byId),
  );
}

/**
 * Adds a silence, or removes it if the duration is null. A new silence applies up to the highest level among
 * `requested`, the problems that it matches now. Throws INVALID_ARGUMENT, or NOT_FOUND when removing an unknown
 * silence.
 */
export function nextSilences(
  current: readonly Silence[],
  { kind, name, duration, evenIfWorse }: SetSilenceRequest,
  nowMs: number,
  requested: readonly Problem[] = [],
): Silence[] {
  if (kind === "" && name === "") throw invalid("give a name, a kind of problem (--kind), or both");
  if (kind !== "" && !problemKinds.some((candidate) => candidate === kind))
    throw invalid(`its kind (--kind) must be one of ${problemKinds.toSorted().join(", ")}`);
  // Printable ASCII without spaces.
  if (!/^[!-~]{0,255}$/.test(name))
    throw invalid("give the name of one node, service, volume, site or stack");
  const others = current.filter((silence) => silence.kind !== kind || silence.name !== name);
  if (duration === null) {
    if (others.length < current.length) return others;
    throw new ClusterError("NOT_FOUND", 'there is no such silence: "skep status" lists them');
  }
  const ms = durationMs(duration, 0);
  if (ms < 1_000 || ms > durationMsMax)
    throw invalid("its duration (--for) must be from 1s to 720h");
  if (others.length >= silencesMax)
    throw invalid(`the swarm has ${silencesMax} already: end one with "skep swarm unsilence"`);
  const levelMax = evenIfWorse ? levels.outage : Math.max(0, ...requested.map(levelOf));
  return [...others, { kind, name, untilMs: nowMs + ms, ...(levelMax > 0 && { levelMax }) }];
}

function absenceEndMs(silences: readonly Silence[], manager: Node): number {
  const absences = (["node-down", "quorum"] as const).map((kind) =>
    problemOf(nodeSubject(manager), kind, ""),
  );
  return lastEndMs(silences.filter((silence) => absences.some((it) => covers(silence, it))));
}

function lastEndMs(silences: readonly Silence[]): number {
  return Math.max(0, ...silences.map(({ untilMs }) => untilMs));
}

function invalid(problem: string): ClusterError {
  return invalidArgument(`invalid silence: ${problem}`);
}
