import { groupBy } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ProblemTime } from "../../../../gen/skep/ProblemTime.ts";
import {
  conditionKeys,
  coverageBy,
  levelKey,
  levelKeys,
  recoveryMs,
  retentionMs,
  rootIdOf,
  suppressedKey,
} from "../problems/conditions.ts";
import { levelOf } from "../problems/levels.ts";

/** What a manager has seen of a problem, or of another condition of `conditions.ts`. Times are monotonic. */
export interface Sighting {
  /** How long the problem was there, without the gaps. */
  readonly presentMs: number;
  readonly seenAtMs: number;
  readonly isPresent: boolean;
  /** How often it came back soon after it was over. */
  readonly relapses: number;
}

export type Sightings = ReadonlyMap<string, Sighting>;

export interface Moment {
  readonly problems: readonly Problem[];
  /** The problems that the webhook knows of. */
  readonly told: readonly Problem[];
  readonly afterMs: number;
  readonly nowMs: number;
}

/** The content of one message. */
export interface News {
  readonly begun: readonly Problem[];
  readonly over: readonly Problem[];
  /** Problems with an open alert, whose level has risen or fallen. */
  readonly worse?: readonly Problem[];
  readonly better?: readonly Problem[];
  /** The causes of `begun` and `worse` that are no news themselves. */
  readonly causes?: readonly Problem[];
}

/** A problem that returns within this time after its end is flapping. */
const relapseMs = 3_600_000;

/** Pure: what a new leader takes over from the stored times, so that elections delay no message. */
export function inheritedSightings(
  times: readonly ProblemTime[],
  dateMs: number,
  nowMs: number,
): Sightings {
  const ageOf = (atMs: number) => Math.max(0, dateMs - atMs);
  return new Map(
    times.map(({ id, sinceMs, goneMs }) => [
      id,
      {
        presentMs: Math.max(0, (goneMs || dateMs) - sinceMs),
        seenAtMs: nowMs - ageOf(goneMs || dateMs),
        isPresent: goneMs === 0,
        relapses: 0,
      },
    ]),
  );
}

/** Pure: the sightings after a further look at the cluster. */
export function observe(before: Sightings, { problems, told, afterMs, nowMs }: Moment): Sightings {
  const toldIds = new Set(told.flatMap(levelKeys));
  const next = new Map<string, Sighting>();
  for (const id of toldIds) {
    next.set(id, { presentMs: 0, seenAtMs: nowMs, isPresent: false, relapses: 0 });
  }
  for (const [id, seen] of before) {
    const goneMs = nowMs - seen.seenAtMs;
    if (toldIds.has(id) || seen.isPresent || goneMs < retentionMs(id, afterMs)) {
      next.set(id, { ...seen, isPresent: false });
    } else if (seen.relapses > 0 && goneMs < quietMs(seen, afterMs) + relapseMs) {
      next.set(id, { ...seen, presentMs: 0 });
    }
  }
  for (const id of conditionKeys(problems, told)) {
    const { presentMs = 0, relapses = 0 } = next.get(id) ?? {};
    const last = before.get(id);
    const addedMs = last?.isPresent ? nowMs - last.seenAtMs : 0;
    next.set(id, { presentMs: presentMs + addedMs, seenAtMs: nowMs, isPresent: true, relapses });
  }
  return next;
}

/**
 * Pure: what the webhook is told now. A problem alerts when it has been at its level for `afterMs`, unless it is
 * silenced or an open alert covers it. Every alert gets an end.
 */
export function planMessage(sightings: Sightings, moment: Moment): Required<News> {
  const toldIds = idsOf(moment.told);
  const due = dueProblems(sightings, moment);
  const [dueIds, rootIds] = [idsOf(due), new Set(due.map(rootIdOf))];
  const named = moment.problems.filter(({ id }) => dueIds.has(id) || rootIds.has(id));
  const isNew = ({ id, silencedUntilMs }: Problem) => !toldIds.has(id) && !silencedUntilMs;
  return {
    begun: named.filter(isNew),
    worse: due.filter((problem) => !isNew(problem)),
    causes: named.filter((problem) => !isNew(problem) && !dueIds.has(problem.id)),
    better: improvedProblems(sightings, moment).filter(({ id }) => !rootIds.has(id)),
    over: endedAlerts(sightings, moment),
  };
}

export function hasNews({ begun, over, worse = [], better = [] }: News): boolean {
  return [begun, over, worse, better].some(({ length }) => length > 0);
}

/** Pure: what the webhook knows after the message. */
export function toldAfter(
  told: readonly Problem[],
  { begun, over, worse = [], better = [] }: News,
): Problem[] {
  const open = [...begun, ...worse, ...better];
  const replaced = idsOf([...open, ...over]);
  return [...told.filter(({ id }) => !replaced.has(id)), ...open];
}

/** Pure: the sightings after the message. A problem or level that is over must last anew, and then be gone for longer. */
export function sightingsAfter(sightings: Sightings, { over, better = [] }: News): Sightings {
  const next = new Map(sightings);
  for (const key of [...over.flatMap(levelKeys), ...better.map(nextLevelKey)]) {
    const seen = next.get(key);
    if (seen) next.set(key, { ...seen, presentMs: 0, relapses: seen.relapses + 1 });
  }
  return next;
}

function dueProblems(sightings: Sightings, { problems, told, afterMs, nowMs }: Moment): Problem[] {
  const isCovered = coverageBy(told, problems);
  const lastedMs = (problem: Problem) => sightings.get(levelKey(problem))?.presentMs ?? -Infinity;
  // A former consequence gets time to recover, unless it has reached its level after the end of its cause.
  const isRecovering = (problem: Problem) => {
    const suppressed = sightings.get(suppressedKey(rootIdOf(problem)));
    return suppressed && nowMs - suppressed.seenAtMs <= Math.min(recoveryMs, lastedMs(problem));
  };
  const candidates = problems.filter(
    (problem) => !problem.silencedUntilMs && !isCovered(problem) && !isRecovering(problem),
  );
  return dueBatch(candidates, afterMs, (problem) => lastedMs(problem) - afterMs);
}

// A problem that ends often passes through a lower level, which needs no message.
function improvedProblems(sightings: Sightings, moment: Moment): Problem[] {
  const toldLevels = new Map(moment.told.map((alert) => [alert.id, levelOf(alert)]));
  return moment.problems.filter(
    (problem) =>
      levelOf(problem) < (toldLevels.get(problem.id) ?? 0) &&
      overForMs(sightings.get(nextLevelKey(problem)), moment) >= recoveryMs,
  );
}

// Once a cause has ended, its group waits for the consequences that are still recovering.
function endedAlerts(sightings: Sightings, moment: Moment): Problem[] {
  const presentIds = idsOf(moment.problems);
  const overMs = ({ id }: Problem) => overForMs(sightings.get(id), moment);
  const ended = [...groupBy(moment.told, rootIdOf)].flatMap(([rootId, group]) => {
    const gone = group.filter(({ id }) => !presentIds.has(id));
    const isRecovering =
      !presentIds.has(rootId) && group.length > 1 && group.some((alert) => overMs(alert) < 0);
    return isRecovering && gone.every((alert) => overMs(alert) < recoveryMs) ? [] : gone;
  });
  return dueBatch(ended, moment.afterMs, overMs);
}

/**
 * One fault causes its problems one after the other, and they end like that too. So a message waits for the problems
 * that will soon belong in it, for at most another `afterMs`.
 */
function dueBatch(
  candidates: readonly Problem[],
  afterMs: number,
  dueForMs: (problem: Problem) => number,
): Problem[] {
  const times = candidates.map(dueForMs);
  const waits = times.some((ms) => ms < 0 && ms >= -afterMs);
  if (waits && !times.some((ms) => ms >= afterMs)) return [];
  return candidates.filter((problem) => dueForMs(problem) >= 0);
}

function nextLevelKey(problem: Problem): string {
  return levelKey(problem, levelOf(problem) + 1);
}

/** Negative until the condition has been gone for long enough. */
function overForMs(seen: Sighting | undefined, { nowMs, afterMs }: Moment): number {
  return seen === undefined ? -Infinity : nowMs - seen.seenAtMs - quietMs(seen, afterMs);
}

/** How long a problem must be gone to be over. */
function quietMs({ relapses }: Sighting, afterMs: number): number {
  return Math.max(afterMs, Math.min(afterMs * 4 ** relapses, relapseMs));
}

function idsOf(problems: readonly Problem[]): Set<string> {
  return new Set(problems.map(({ id }) => id));
}
