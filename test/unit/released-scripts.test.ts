import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseScript, withExitCodes } from "../support/released/recorded-script.ts";
import {
  isEarlier,
  scriptFileOf,
  versionsWithScripts,
} from "../support/released/released-build.ts";
import { scriptDifferences } from "../support/released/script-differences.ts";
import { releasedFolder } from "../support/testdata.ts";

const stepsOf = (text: string) => parseScript(text).flatMap(({ steps }) => steps);

describe("the scripts of released versions", () => {
  const scripts = versionsWithScripts.map((version) => ({
    version,
    steps: stepsOf(readFileSync(scriptFileOf(version), "utf8")),
  }));
  const notes = readFileSync(join(releasedFolder, "../../docs/reference/upgrading.md"), "utf8");

  it("have an exit code for each step", () => {
    for (const { version, steps } of scripts) {
      const unrecorded = steps.filter(({ exitCode }) => exitCode === undefined);
      assert.deepEqual(unrecorded, [], `record the script of ${version}`);
    }
  });

  it("keep their commands when the exit codes are written", () => {
    const text = "[a]\n? cat <<END\n  1 line\n  END\n0 false\n";
    assert.deepEqual(stepsOf(withExitCodes(text, new Map([[1, 0]]).set(4, 1))), [
      { line: 1, command: "cat <<END\n1 line\nEND", exitCode: 0 },
      { line: 4, command: "false", exitCode: 1 },
    ]);
  });

  for (const { since, steps: ends, exitCode, reason, note } of scriptDifferences) {
    it(`differ since ${since} for ${reason}, as the upgrade notes say: ${note}`, () => {
      const section = notes.split(/^## /m).find((text) => text.startsWith(`To ${since}\n`)) ?? "";
      assert.ok(section.replace(/\s+/g, " ").includes(note), "the upgrade notes lack these words");
      if (reason === "the wider refuse of 0.7.0") assert.equal(since, "0.7.0");
      const earlier = scripts.filter(({ version }) => isEarlier(version, since));
      for (const end of ends) {
        const found = earlier.map(({ steps }) =>
          steps.filter(({ command }) => command.endsWith(end)),
        );
        assert.ok(
          found.every(({ length }) => length <= 1),
          `several steps end in: ${end}`,
        );
        assert.ok(
          found.flat().some((step) => step.exitCode !== exitCode),
          `no difference: ${end}`,
        );
      }
    });
  }
});
