import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ProblemTime } from "../../../../gen/skep/ProblemTime.ts";

/** What a manager has seen of a problem.  Times are monotonic. */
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
  const toldIds = idsOf(told);
  const next = new Map<string, Sighting>();
  for (const id of toldIds) {
    next.set(id, { presentMs: 0, seenAtMs: nowMs, isPresent: false, relapses: 0 });
  }
  for (const [id, seen] of before) {
    const goneMs = nowMs - seen.seenAtMs;
    if (toldIds.has(id) || seen.isPresent || goneMs < afterMs) {
      next.set(id, { ...seen, isPresent: false });
    } else if (seen.relapses > 0 && goneMs < quietMs(seen, afterMs) + relapseMs) {
      next.set(id, { ...seen, presentMs: 0 });
    }
  }
  for (const { id } of problems) {
    const { presentMs = 0, relapses = 0 } = next.get(id) ?? {};
    const last = before.get(id);
    const addedMs = last?.isPresent ? nowMs - last.seenAtMs : 0;
    next.set(id, { presentMs: presentMs + addedMs, seenAtMs: nowMs, isPresent: true, relapses });
  }
  return next;
}

/**
 * Pure: what the webhook is told now. One fault causes its problems one after the other, and they end like that too.
 * So a message waits for the problems that will soon belong in it, for at most another `afterMs`.
 */
export function planMessage(
  sightings: Sightings,
  { problems, told, afterMs, nowMs }: Moment,
): News {
  const [toldIds, presentIds] = [idsOf(told), idsOf(problems)];
  const together = (candidates: readonly Problem[], dueForMs: (seen: Sighting) => number) => {
    const timed = candidates.map((problem) => {
      const seen = sightings.get(problem.id);
      return { problem, ms: seen === undefined ? -Infinity : dueForMs(seen) };
    });
    const waits = timed.some(({ ms }) => ms < 0 && ms >= -afterMs);
    if (waits && !timed.some(({ ms }) => ms >= afterMs)) return [];
    return timed.filter(({ ms }) => ms >= 0).map(({ problem }) => problem);
  };
  return {
    begun: together(
      problems.filter(({ id, silencedUntilMs }) => !toldIds.has(id) && !silencedUntilMs),
      ({ presentMs }) => presentMs - afterMs,
    ),
    over: together(
      told.filter(({ id }) => !presentIds.has(id)),
      (seen) => nowMs - seen.seenAtMs - quietMs(seen, afterMs),
    ),
  };
}

/** Pure: what the webhook knows after the message. */
export function toldAfter(told: readonly Problem[], { begun, over }: News): Problem[] {
  const replaced = idsOf([...begun, ...over]);
  return [...told.filter(({ id }) => !replaced.has(id)), ...begun];
}

/** Pure: the sightings after the message. A problem that is over must last anew, and then be gone for longer. */
export function sightingsAfter(sightings: Sightings, { over }: News): Sightings {
  const next = new Map(sightings);
  for (const { id } of over) {
    const seen = next.get(id);
    if (seen) next.set(id, { ...seen, presentMs: 0, relapses: seen.relapses + 1 });
  }
  return next;
}

/** How long a problem must be gone to be over. */
function quietMs({ relapses }: Sighting, afterMs: number): number {
  return Math.max(afterMs, Math.min(afterMs * 4 ** relapses, relapseMs));
}

function idsOf(problems: readonly Problem[]): Set<string> {
  return new Set(problems.map(({ id }) => id));
}
