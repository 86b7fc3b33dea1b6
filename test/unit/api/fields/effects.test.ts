import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { composeKeys } from "../../../../src/api/fields/compose-keys.ts";
import {
  containerFields,
  containerUpdateFields,
} from "../../../../src/api/fields/container-fields.ts";
import { daemonFields } from "../../../../src/api/fields/daemon-options.ts";
import { rowsOf } from "../../../../src/api/fields/field.ts";
import { serviceFields } from "../../../../src/api/fields/service-fields.ts";
import { releasedFolder } from "../../../support/testdata.ts";

const tables = {
  service: serviceFields,
  container: containerFields,
  update: containerUpdateFields,
  compose: composeKeys,
  dockerd: daemonFields,
};

describe("the tests with real daemons", () => {
  const claims = ["integration", "app", "host"].flatMap((suite) => claimsIn(suite));

  it("name only tables that exist", () => {
    assert.deepEqual(
      claims.filter(({ table }) => !(table in tables)),
      [],
    );
  });

  for (const [name, table] of Object.entries(tables)) {
    it(`see the effect of each applied row: ${name}`, () => {
      const applied = rowsOf(table).flatMap(([path, row]) =>
        row.treatment === "applied" ? [path] : [],
      );
      const seen = claims
        .filter((claim) => claim.table === name)
        .map(({ path, file }) => {
          const rows = applied.includes(path)
            ? [path]
            : applied.filter((one) => one.endsWith(`.${path}`));
          return rows.length === 1 ? rows[0] : `${file}: ${path} names ${rows.length} applied rows`;
        });
      // src/api/fields/README.md says how a test claims a row.
      assert.deepEqual(new Set(seen), new Set(applied));
    });
  }
});

function claimsIn(suite: string): { table: string; path: string; file: string }[] {
  const folder = join(releasedFolder, "..", suite);
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => file.endsWith(".ts"))
    .flatMap((file) => {
      const comments = readFileSync(join(folder, file), "utf8").matchAll(
        /\/\/ Effect of (.+?): (.+)/g,
      );
      return [...comments].flatMap(([, names = "", paths = ""]) =>
        names.split(", ").flatMap((table) =>
          paths
            .split(", ")
            .flatMap(expand)
            .map((path) => ({ table, path, file })),
        ),
      );
    });
}

// "a.{b,c}" stands for "a.b" and "a.c".
function expand(path: string): string[] {
  const [, before, choices, after] = /^(.*?)\{(.*?)\}(.*)$/.exec(path) ?? [];
  return choices?.split(",").flatMap((choice) => expand(`${before}${choice}${after}`)) ?? [path];
}
