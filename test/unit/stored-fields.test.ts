import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { schema } from "../../src/gen/schema.ts";
import { type Feature, routeInheritance } from "../../src/model/features/features.ts";
import { previousRelease, releases } from "../support/released/released-build.ts";
import { type StoredFields, storedFieldsOf } from "../support/released/stored-fields.ts";
import { releasedFolder } from "../support/testdata.ts";

/**
 * A manager of the previous release drops the fields that it does not know, and may lead without them. So either a
 * feature keeps such managers out once the field is in use, or its loss must cost no data.
 */
type Rule = { readonly feature: Feature } | { readonly ifLost: string };

/** The fields and enum values that the previous release lacks. The rule of a field covers the new messages below it. */
const rules: Record<string, Rule> = {
  "Service.inheritance": { feature: routeInheritance },
  "Service.blocksMetadataByDefault": {
    ifLost: "the service reaches the metadata service, as in that release, and the doctor names it",
  },
  "Cluster.removedBuilds": { ifLost: "any deployer may run those images, as in that release" },
  "InputFile.coOwners": { ifLost: "the guard asks once more about a checkout's private env file" },
  "HostAddresses.defaultIp": { ifLost: "the node reports it again in its next session" },
  "Task.blocksMetadata": { ifLost: "the task reaches the metadata service, as in that release" },
};

describe("the stored fields", () => {
  const stored = storedFieldsOf(schema);

  for (const [version, commit] of Object.entries(releases)) {
    if (!existsSync(fileOf(commit))) continue;
    it(`include those of ${version}`, () => {
      const now = qualifiedNames(stored);
      const gone = qualifiedNames(fieldsOf(commit)).filter((name) => !now.includes(name));
      assert.deepEqual(gone, []);
    });
  }

  it(`have a rule exactly if ${previousRelease} lacks them`, () => {
    const released = fieldsOf(releases[previousRelease]);
    const before = qualifiedNames(released);
    const now = qualifiedNames(stored, Object.keys(released));
    const added = now.filter((name) => !before.includes(name));
    assert.deepEqual(new Set(added), new Set(Object.keys(rules)));
  });
});

function fileOf(commit: string): string {
  return join(releasedFolder, commit, "stored-fields.json");
}

function fieldsOf(commit: string): StoredFields {
  return JSON.parse(readFileSync(fileOf(commit), "utf8"));
}

function qualifiedNames(fields: StoredFields, types = Object.keys(fields)): string[] {
  return types.flatMap((type) => fields[type]?.map((name) => `${type}.${name}`) ?? []);
}
