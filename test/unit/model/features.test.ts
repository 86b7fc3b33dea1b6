import assert from "node:assert/strict";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { baselineFeatures } from "../../../src/model/features/baseline.ts";
import {
  featureNames,
  requiredFeaturesOfTask,
  unsupportedFeaturesReason,
} from "../../../src/model/features/features.ts";
import { partOf, table } from "../../support/tables.ts";

const rows = [
  { name: "teleport", title: "teleports", isNeededBy: ({ slot }: Task) => slot === 2 },
  { name: "ledger", title: "ledgers" },
];

table("a task needs", (slot: number) => requiredFeaturesOfTask(partOf<Task>({ slot }), rows), {
  "the features whose predicate holds": [2, ["teleport"]],
  "no others": [1, []],
});

table("stored data", unsupportedFeaturesReason, {
  "may depend on every feature of a release": [baselineFeatures, undefined],
  "may not depend on an unknown one": [["volumes", "teleport"], /^depends on "teleport", which/],
});

describe("the names of features", () => {
  it("are unique", () => assert.equal(new Set(featureNames).size, featureNames.length));
});
