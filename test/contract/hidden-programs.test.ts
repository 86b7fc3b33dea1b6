import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { programsOfGroup } from "../support/runner/declared-programs.ts";
import { withOnlyPrograms } from "../support/runner/only-programs.ts";

// `tac` stands for a program that is installed, but not declared.
describe("the system's folders, when root hides programs", () => {
  before(function () {
    if (process.getuid?.() !== 0) this.skip();
  });

  for (const [name, script, want] of [
    ["have the declared ones, also behind links", "/bin/sh -c \"/usr/bin/awk 'BEGIN {}'\"", 0],
    ["lack another one by its path", "/usr/bin/tac /dev/null", 127],
    ["lack it for a child with its own PATH", "env -i PATH=/usr/bin:/bin tac /dev/null", 127],
  ] as const) {
    it(name, () => {
      const declared = programsOfGroup("essential").filter((one) => one !== "tac");
      const [program = "", ...args] = withOnlyPrograms(declared, true);
      const { status, stderr } = spawnSync(program, [...args, "sh", "-c", script]);
      assert.equal(status, want, String(stderr));
      assert.ok(existsSync("/usr/bin/tac"));
    });
  }
});
