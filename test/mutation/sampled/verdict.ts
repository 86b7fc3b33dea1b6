import { unchanged } from "./probe.ts";
import type { Reach, Request, Result, Tester } from "./tester.ts";

/** A mutant has survived after so many runs that prove nothing, each of which may take minutes. */
const unclearMax = 3;
/** A starved test may have missed a deadline of its own, so it must pass and fail in turn this many times. */
const starvedRoundsMax = 3;

/** The tests of one file to which a mutant matters, and what they cost. */
export interface Attempt extends Request {
  readonly ms: number;
}

/** The cheapest come first. */
export function planAttempts(
  mutant: number,
  survey: ReadonlyMap<string, readonly Reach[]>,
): Attempt[] {
  const attempts = [...survey].flatMap(([file, reaches]): Attempt[] => {
    const own = reaches.filter(({ mutants }) => mutants.includes(mutant));
    if (own.some(({ test }) => test < 0)) return [{ file, mutant, ms: costOf(reaches) }];
    const groups = [
      own.filter(({ ms }) => ms < 200),
      ...own.flatMap((reach) => (reach.ms < 200 ? [] : [[reach]])),
    ];
    return groups
      .filter((group) => group.length > 0)
      .map((group) => ({ file, mutant, tests: group.map(({ test }) => test), ms: costOf(group) }));
  });
  return attempts.sort((a, b) => a.ms - b.ms);
}

/** The first file in which a test fails with the mutant, passes without it, and fails with it again. */
export async function findCatcher(
  attempts: readonly Attempt[],
  tester: Pick<Tester, "run" | "stop">,
): Promise<string | undefined> {
  let unclear = 0;
  for (const attempt of attempts) {
    if (unclear >= unclearMax) break;
    const limitMs = 10_000 + 5 * attempt.ms;
    // If the chosen tests fail in any case, they may need the earlier ones of their file.
    for (const request of [attempt, { ...attempt, tests: undefined }]) {
      const first = await tester.run(request, limitMs);
      if (first.isLate) unclear += 1;
      if (first.failure === undefined) break;
      if (await isConfirmed(first, request, limitMs, tester)) return attempt.file;
      unclear += 1;
      tester.stop();
    }
  }
  return undefined;
}

async function isConfirmed(
  first: Result,
  request: Request,
  limitMs: number,
  tester: Pick<Tester, "run" | "stop">,
): Promise<boolean> {
  const passesUnchanged = async (): Promise<boolean> => {
    const { failure, isLate } = await tester.run({ ...request, mutant: unchanged }, limitMs);
    return failure === undefined && !isLate;
  };
  for (let round = 1; round <= starvedRoundsMax; round += 1) {
    if (!(await passesUnchanged())) {
      // The failed test may have left a socket or a loop behind.
      tester.stop();
      if (!(await passesUnchanged())) return false;
    }
    const { failure, wasStarved } = await tester.run(request, limitMs);
    if (failure !== first.failure) return false;
    if (!wasStarved) break;
  }
  return true;
}

export function costOf(parts: readonly { readonly ms: number }[]): number {
  return parts.reduce((sum, { ms }) => sum + ms, 0);
}
