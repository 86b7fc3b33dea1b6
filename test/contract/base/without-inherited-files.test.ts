import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { withoutInheritedFiles } from "../../../src/base/without-inherited-files.ts";
import { tempFolder } from "../../support/folders.ts";

describe("a command without inherited files", () => {
  const home = tempFolder("home");
  before(() => {
    writeFileSync(join(home, ".bashrc"), "echo welcome\n");
  });

  for (const variable of ["HOME", "BASH_ENV"]) {
    it(`runs no start-up file that ${variable} leads to, whose output would end up in rsync's stream`, () => {
      const [shell, ...words] = withoutInheritedFiles();
      const env = { [variable]: variable === "HOME" ? home : join(home, ".bashrc") };
      assert.equal(execFileSync(shell, [...words, "echo", "data"], { env }).toString(), "data\n");
    });
  }
});
