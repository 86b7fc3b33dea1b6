import type { ProblemJson } from "../../api/wire/problem.ts";

/**
 * Groups each root cause with its consequences. A consequence whose cause is not visible to the user gets its own
 * group.
 */
export function problemGroups(problems: readonly ProblemJson[]): ProblemJson[][] {
  const ids = new Set(problems.map(({ ID }) => ID));
  return [
    ...Map.groupBy(problems, ({ ID, CauseID = ID }) => (ids.has(CauseID) ? CauseID : ID)).values(),
  ];
}
