import { urgentFirst } from "../../api/syntax/problem-order.ts";
import type { ProblemJson } from "../../api/wire/problem.ts";

/**
 * Groups each root cause with its consequences, the most urgent first. A consequence whose cause is not visible to the
 * user gets its own group.
 */
export function problemGroups(problems: readonly ProblemJson[]): ProblemJson[][] {
  const ids = new Set(problems.map(({ ID }) => ID));
  const rootOf = ({ ID, CauseID = ID }: ProblemJson) => (ids.has(CauseID) ? CauseID : ID);
  const groups = Map.groupBy(problems, rootOf).values();
  return urgentFirst(groups, urgencyOf, (problem) => rootOf(problem) !== problem.ID);
}

/** Highest for an outage, then for critical problems, then for warnings. Silenced problems rank below all others. */
export function urgencyOf({ IsOutage, Severity, SilencedUntil }: ProblemJson): number {
  const level = IsOutage ? 2 : Number(Severity === "critical");
  return SilencedUntil ? level - 3 : level;
}
