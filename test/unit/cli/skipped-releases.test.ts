import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import { releaseBefore } from "../../../src/operations/rollback/plan-rollback.ts";
import { refused, table } from "../../support/tables.ts";

const release = (number: number, given: Partial<ReleaseJson> = {}): ReleaseJson => ({
  Stack: "shop",
  Number: number,
  State: "deployed",
  User: "ann",
  GitCommit: "",
  Files: [],
  Services: [],
  Networks: [],
  Secrets: [],
  Configs: [],
  ...given,
});
const ByHand = [
  { Kind: "service", Name: "shop_web", Fields: ["Mode"], User: "ann", At: "", IsCarried: false },
];
const earlier = [release(3), release(2, { State: "failed" }), release(1)];

table(
  "a rollback that would change nothing",
  ([present, skipped]: [Partial<ReleaseJson>, Parameters<typeof releaseBefore>[1]]) =>
    releaseBefore([release(4, present), ...earlier], skipped),
  {
    "goes on to the next good release": [[{}, { target: 3 }], 1],
    "stops if none is left": [[{}, { target: 1 }], undefined],
    "fails if only a database's image differs": [
      [{}, { target: 3, keptServices: ["shop_web"] }],
      refused(/shop_web\n.*--allow-downgrade.*\n.*skep.database=false/),
    ],
    "fails as well if the leader does not name the services": [
      [{}, { target: 3, keptServices: [] }],
      refused(/keep their images\n/),
    ],
    "stops if a deploy was undone by hand": [[{ ByHand }, { target: 3 }], undefined],
    "goes on if only variables were set since": [
      [{ ByHand, ChangedVariables: ["A"] }, { target: 3 }],
      1,
    ],
  },
);
