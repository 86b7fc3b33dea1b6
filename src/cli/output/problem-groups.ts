import type { ProblemJson } from "../../api/wire/problem.ts";
import { groupBy } from "../../base/lists.ts";

/** Pure: each cause, followed by its consequences. A consequence whose cause the user may not see stands alone. */
export function problemGroups(problems: readonly ProblemJson[]): ProblemJson[][] {
  const ids = new Set(problems.map(({ ID }) => ID));
  return [
    ...groupBy(problems, ({ ID, CauseID = ID }) => (ids.has(CauseID) ? CauseID : ID)).values(),
  ];
}
