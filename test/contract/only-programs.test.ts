import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { tempFolder, writeFiles } from "../support/folders.ts";
import { withOnlyPrograms } from "../support/runner/only-programs.ts";

const product = new URL("../../src/project/checkout/git-ignored.js", import.meta.url);

// `cat` stands for a program that is installed, but not declared.
describe("a test that may call only node and sh", () => {
  const undeclared = /the program cat is not declared for this test; .*requirements\.ts/;
  const rows: [name: string, code: string, failure?: RegExp][] = [
    ["passes with those", 'execFileSync("sh", ["-c", "node -e 0"])'],
    ["fails with another program", 'execFileSync("cat")', undeclared],
    ["fails with its path", 'execFileSync("/bin/cat")', undeclared],
    ["fails with its own PATH", 'spawnSync("cat", { env: { PATH: "/bin" } })', undeclared],
    ["fails with a script that calls it", 'execSync("cat")', /cat: (command )?not found/],
    ["fails with a script that has its path", 'execSync("/bin/cat")', undeclared],
    ["fails if it skips itself", 'try { execFile("cat") } catch { this.skip() }', undeclared],
    [
      "passes if the product misses an optional program",
      'assert.equal(findGitRoot("."), undefined)',
    ],
  ];
  for (const [name, code, failure] of rows) {
    it(name, () => {
      const folder = writeFiles(tempFolder("only-programs"), {
        "a.mjs": `import assert from "node:assert/strict";
          import { findGitRoot } from "${product}";
          import { execFile, execFileSync, execSync, spawnSync } from "node:child_process";
          it("calls", async function () { ${code} });`,
      });
      const [program = "", ...args] = withOnlyPrograms(["node", "sh"], false);
      const mocha = ["node_modules/.bin/mocha", join(folder, "a.mjs")];
      const { status, stdout } = spawnSync(program, [...args, ...mocha], { encoding: "utf8" });
      assert.equal(status === 0, failure === undefined, stdout);
      assert.match(stdout, failure ?? /^1 passed/m);
    });
  }
});
