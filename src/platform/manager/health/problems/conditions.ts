// Alerts time conditions, such as "this problem is at least critical". Each has a key in `Cluster.problem_times`.
import { groupBy } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { levelOf, levels } from "./levels.ts";

/** How long consequences may outlast their cause. A crash loop, for example, ends a minute or more after its last crash. */
export const recoveryMs = 300_000;

const suppressedSuffix = "#suppressed";

/** The key of the condition that the problem has at least this level. For a warning it is the problem's id. */
export function levelKey(problem: Problem, level = levelOf(problem)): string {
  return level === levels.warning ? problem.id : `${problem.id}#${level}`;
}

/** The keys of the problem's level and of those below it. */
export function levelKeys(problem: Problem): string[] {
  return Object.values(levels)
    .filter((level) => level <= levelOf(problem))
    .map((level) => levelKey(problem, level));
}

/** The key of the condition that a problem is a consequence which sends no alert of its own. */
export function suppressedKey(problemId: string): string {
  return problemId + suppressedSuffix;
}

/** How long a condition is remembered after its end. */
export function retentionMs(key: string, usualMs: number): number {
  return key.endsWith(suppressedSuffix) ? recoveryMs : usualMs;
}

/** Pure: the keys of all conditions that hold, with the problems' ids first. `told` are the open alerts. */
export function conditionKeys(problems: readonly Problem[], told: readonly Problem[]): Set<string> {
  const isCovered = coverageBy(told, problems);
  const suppressed = problems.filter(
    (problem) => problem.causeId && (problem.silencedUntilMs || isCovered(problem)),
  );
  return new Set([
    ...problems.map(({ id }) => id),
    ...problems.flatMap(levelKeys),
    ...suppressed.map(({ id }) => suppressedKey(id)),
  ]);
}

/** The id of the problem's root cause, which may be its own. */
export function rootIdOf({ id, causeId }: Problem): string {
  return causeId || id;
}

/** Pure: the problems of each root cause, which comes first. */
export function groupsByRoot(problems: readonly Problem[]): Problem[][] {
  const rank = ({ causeId }: Problem) => Number(Boolean(causeId));
  return [...groupBy(problems, rootIdOf).values()].map((group) =>
    group.toSorted((a, b) => rank(a) - rank(b)),
  );
}

/**
 * Pure: a test of whether the open alerts already say as much as a problem. Any alert of its group can cover a
 * consequence. Causes are inferred and may be wrong, so only an alert about the same object covers an outage.
 */
export function coverageBy(
  told: readonly Problem[],
  problems: readonly Problem[],
): (problem: Problem) => boolean {
  const present = new Map(problems.map((problem) => [problem.id, problem]));
  const groups = groupBy(told, (alert) => rootIdOf(present.get(alert.id) ?? alert));
  return (problem) =>
    (groups.get(rootIdOf(problem)) ?? []).some((alert) => {
      if (levelOf(alert) < levelOf(problem)) return false;
      if (!problem.causeId) return alert.id === problem.id;
      return !problem.isOutage || alert.name === problem.name;
    });
}
