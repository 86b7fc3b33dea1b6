import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Entry, EntrySubject, ProblemJournalEvent } from "../../model/entry.ts";
import { type Sources, sourcesOf } from "../detection/hidden-problems.ts";

/**
 * Debounce: a problem's start or end is only recorded once it has held for this long. The entry has the original time.
 */
const settleMs = 9_000;

export interface TrackedProblem {
  /** The entry for the problem's start. `isRecorded` says whether it is in the journal yet. */
  readonly begun: Entry<ProblemJournalEvent>;
  readonly isRecorded: boolean;
  /** The last stage that the journal has. A new leader does not know it. */
  readonly stage?: string | undefined;
  /** The time of a new stage that is not recorded yet. */
  readonly stageChange?: ClockReading;
  /** The time of a start or end that is not recorded yet. */
  readonly change?: ClockReading;
}

export interface ClockReading {
  readonly atMs: number;
  readonly monotonicMs: number;
}

/** Updates the tracked problems with the result of one poll, and returns the journal entries that are due. */
export function nextProblems(
  before: ReadonlyMap<string, TrackedProblem>,
  problems: readonly Problem[],
  now: ClockReading,
  isHidden: (sources: Sources) => boolean = () => false,
): { watched: Map<string, TrackedProblem>; entries: Entry[] } {
  const watched = new Map<string, TrackedProblem>();
  const entries: Entry[] = [];
  const hasSettled = (change: ClockReading) => now.monotonicMs - change.monotonicMs >= settleMs;
  for (const problem of problems) {
    const known = before.get(problem.id);
    const { stage, text } = problem;
    if (known?.isRecorded) {
      const { begun, stageChange = now } = known;
      const hasChanged = stage && known.stage && stage !== known.stage;
      if (hasChanged && !hasSettled(stageChange)) {
        watched.set(problem.id, { begun, isRecorded: true, stage: known.stage, stageChange });
        continue;
      }
      const fact = { type: "problem-changed", text } as const;
      const { atMs } = stageChange;
      if (hasChanged) entries.push({ ...begun, id: `${begun.id}/${atMs}`, atMs, fact });
      watched.set(problem.id, { begun, isRecorded: true, stage: stage ?? known.stage });
      continue;
    }
    const change = known?.change ?? now;
    const begun = startEntryOf(problem, change.atMs);
    if (hasSettled(change)) {
      entries.push(begun);
      watched.set(problem.id, { begun, isRecorded: true, stage });
    } else {
      watched.set(problem.id, { begun, isRecorded: false, change });
    }
  }
  // Handle the recorded problems that this poll no longer found.
  for (const [id, { begun, isRecorded, stage, change = now }] of before) {
    if (watched.has(id) || !isRecorded) continue;
    if (isHidden({ nodeIds: begun.fact.nodeIds ?? [], volumeId: begun.volume })) {
      watched.set(id, { begun, isRecorded, stage });
      continue;
    }
    const atMs = Math.max(change.atMs, begun.atMs);
    const fact = { ...begun.fact, lastedMs: atMs - begun.atMs };
    if (hasSettled(change)) entries.push({ ...begun, id: `${begun.id}/over`, atMs, fact });
    else watched.set(id, { begun, isRecorded, stage, change });
  }
  return { watched, entries };
}

function startEntryOf(problem: Problem, atMs: number): Entry<ProblemJournalEvent> {
  const { id: problemId, kind, object, name, stack, text } = problem;
  const aboutByObject: Record<string, EntrySubject> = {
    service: { services: [name] },
    node: { node: name },
    volume: { volume: name },
  };
  const { nodeIds } = sourcesOf(problem);
  const sources = nodeIds.length > 0 && { nodeIds };
  const fact = { type: "problem", problemId, kind, object, text, ...sources } as const;
  return { ...aboutByObject[object], stack, id: `problem/${problemId}/${atMs}`, atMs, fact };
}
