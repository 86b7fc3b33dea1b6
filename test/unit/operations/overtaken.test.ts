import {
  decisionSince,
  hasOnlyCommit,
  isCovered,
  type KnownRelease,
} from "../../../src/operations/deploy/overtaken.ts";
import { partOf, table } from "../../support/tables.ts";

const releasesOf = (given: Partial<KnownRelease>[]): KnownRelease[] =>
  given.map((fields) => ({
    ...{ Number: 4, State: "deployed", User: "ann", GitCommit: "b" },
    Services: [{ Name: "web" }],
    ...fields,
  }));

// The deploy of `web` took its ticket when release 3 had ended.
table(
  "a deploy of an older commit",
  (releases: Partial<KnownRelease>[]) => isCovered(["web"], releasesOf(releases), 3),
  {
    "is covered by a later release": [[{}], true],
    "is covered by one that left out other services": [[{ Untouched: ["api"] }], true],
    "is covered although variables changed afterwards": [
      [{ Number: 5, ChangedVariables: ["A"], Untouched: ["web"] }, {}],
      true,
    ],
    "is not covered by one that left out its service": [[{ Untouched: ["web"] }], false],
    "is not covered by one without its service's profile": [[{ Services: [] }], false],
    "is not covered by what ran before": [[{ Number: 3 }], false],
    "is not covered by a failed release": [[{ State: "failed" }, { Number: 3 }], false],
    "is not covered by a rollback": [[{ RollbackTo: 2 }], false],
    "is not covered by a change of variables": [
      [{ ChangedVariables: ["A"] }, { Number: 3 }],
      false,
    ],
  },
);

type Request = Parameters<typeof hasOnlyCommit>[0];
table(
  "a deploy asks only for its commit",
  ([request, options = {}]: [object, object?]) =>
    hasOnlyCommit(partOf<Request>({ GitCommit: "a", ...request }), options, { TAG: "" }),
  {
    "with the variables of the last one": [[{ Inputs: { Shell: { TAG: "a" } } }], true],
    "but not with another": [[{ Inputs: { Shell: { DEBUG: "1" } } }], false],
    "nor with uncommitted changes": [[{ GitCommit: "a-dirty" }], false],
    "nor with a build argument": [[{}, { buildOverrides: { args: { A: "1" } } }], false],
    "nor with --prune": [[{}, { prune: true }], false],
  },
);

table(
  "a deploy that started at release 3",
  (releases: Partial<KnownRelease>[]) => decisionSince(releasesOf(releases), 3),
  {
    "goes on after another deploy": [[{}], undefined],
    "goes on after a rollback that had begun before": [[{ Number: 3, RollbackTo: 1 }], undefined],
    "ends after a later rollback": [[{ Number: 5 }, { RollbackTo: 2 }], "was rolled back by ann"],
    "ends after the stack's removal": [[], "was removed"],
  },
);
