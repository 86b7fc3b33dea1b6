import { isCovered } from "../../../src/operations/deploy/overtaken.ts";
import { table } from "../../support/tables.ts";

type Known = Parameters<typeof isCovered>[1][number];

// The deploy of `web` took its ticket when release 3 had ended.
table(
  "a deploy of an older commit",
  (releases: Partial<Known>[]) =>
    isCovered(
      ["web"],
      releases.map((given) => ({ Number: 4, State: "deployed", GitCommit: "b", ...given })),
      3,
    ),
  {
    "is covered by a later release": [[{}], true],
    "is covered by one that left out other services": [[{ Untouched: ["api"] }], true],
    "is covered although variables changed afterwards": [
      [{ Number: 5, ChangedVariables: ["A"], Untouched: ["web"] }, {}],
      true,
    ],
    "is not covered by one that left out its service": [[{ Untouched: ["web"] }], false],
    "is not covered by what ran before": [[{ Number: 3 }], false],
    "is not covered by a failed release": [[{ State: "failed" }, { Number: 3 }], false],
    "is not covered by a rollback": [[{ RollbackTo: 2 }], false],
    "is not covered by a change of variables": [
      [{ ChangedVariables: ["A"] }, { Number: 3 }],
      false,
    ],
  },
);
