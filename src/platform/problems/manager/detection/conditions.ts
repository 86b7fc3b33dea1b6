import { urgentFirst } from "../../../../api/syntax/problem-order.ts";
// Alerting tracks how long conditions have held, such as "this problem is at least critical". Each condition has a key
// in `Cluster.problem_times`.
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { levelOf, levels } from "./levels.ts";

/** How long consequences may outlast their cause. A crash loop, for example, ends a minute or more after its last crash. */
export const recoveryMs = 300_000;

const suppressedSuffix = "#suppressed";

/** The key for "the problem is at least at this level". For the warning level, this is the problem's id. */
export function levelKey(problem: Problem, level = levelOf(problem)): string {
  return level === levels.warning ? problem.id : `${problem.id}#${level}`;
}

/** The keys of the problem's level and of those below it. */
export function levelKeys(problem: Problem): string[] {
  return Object.values(levels)
    .filter((level) => level <= levelOf(problem))
    .map((level) => levelKey(problem, level));
}

/** The key of the condition that must last for the problem to alert: its stage if it has one, or else its level. */
export function alertKey(problem: Problem): string {
  return problem.stage ? `${problem.id}#${problem.stage}` : levelKey(problem);
}

/** The key for "the problem is a consequence of another, and its own alert is suppressed". */
export function suppressedKey(problemId: string): string {
  return problemId + suppressedSuffix;
}

/** How long a condition is remembered after its end. */
export function retentionMs(key: string, defaultMs: number): number {
  return key.endsWith(suppressedSuffix) ? recoveryMs : defaultMs;
}

/** The keys of all conditions that currently hold, starting with the problem ids. */
export function conditionKeys(
  problems: readonly Problem[],
  openAlerts: readonly Problem[],
): Set<string> {
  const isCovered = coverageBy(openAlerts, problems);
  const suppressed = problems.filter(
    (problem) => problem.causeId && (problem.silencedUntilMs || isCovered(problem)),
  );
  return new Set([
    ...problems.map(({ id }) => id),
    ...problems.flatMap(levelKeys),
    ...problems.map(alertKey),
    ...suppressed.map(({ id }) => suppressedKey(id)),
  ]);
}

/** The id of the problem's root cause, which may be its own. */
export function rootIdOf({ id, causeId }: Problem): string {
  return causeId || id;
}

/** Groups problems by root cause, outages first and warnings last. The root is first in each group. */
export function groupsByRoot(problems: readonly Problem[]): Problem[][] {
  const groups = Map.groupBy(problems, rootIdOf).values();
  return urgentFirst(groups, levelOf, ({ causeId }) => Boolean(causeId));
}

/**
 * Returns a predicate for whether an open alert of at least the same level already covers a problem. A consequence is
 * covered by any alert with the same root cause. Causes are inferred and may be wrong, so an outage is only covered by
 * an alert about the same object. A stage is only covered by an alert about that stage.
 */
export function coverageBy(
  openAlerts: readonly Problem[],
  problems: readonly Problem[],
): (problem: Problem) => boolean {
  const problemsById = new Map(problems.map((problem) => [problem.id, problem]));
  const groups = Map.groupBy(openAlerts, (alert) => rootIdOf(problemsById.get(alert.id) ?? alert));
  return (problem) =>
    (groups.get(rootIdOf(problem)) ?? []).some((alert) => {
      if (levelOf(alert) < levelOf(problem)) return false;
      if (problem.stage) return alertKey(alert) === alertKey(problem);
      if (!problem.causeId) return alert.id === problem.id;
      return !problem.isOutage || alert.name === problem.name;
    });
}
