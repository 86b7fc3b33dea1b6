import type { ProblemJson } from "../../../../src/api/wire/problem.ts";
import { matchingGroups } from "../../../../src/console/pages/state/problems.ts";
import { partOf, table } from "../../../support/tables.ts";

const problems = [
  partOf<ProblemJson>({ ID: "backup", Severity: "warning", CauseID: "hidden" }),
  partOf<ProblemJson>({ ID: "node", Severity: "warning" }),
  partOf<ProblemJson>({ ID: "web", Severity: "critical", CauseID: "node" }),
  partOf<ProblemJson>({ ID: "api", Severity: "warning", CauseID: "node" }),
];

table(
  "the problems on a page",
  (pattern: RegExp) =>
    matchingGroups(problems, ({ ID }) => pattern.test(ID)).map((group) =>
      group.map(({ ID }) => ID).join(),
    ),
  {
    "begin with the most urgent group": [/./, ["node,web,api", "backup"]],
    "include their cause": [/web/, ["node,web"]],
    "include their consequences": [/node/, ["node,web,api"]],
  },
);
