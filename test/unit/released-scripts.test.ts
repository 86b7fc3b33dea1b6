import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseScript, withExitCodes } from "../support/released/recorded-script.ts";
import { previousScriptFile } from "../support/released/released-build.ts";
import { scriptDifferences } from "../support/released/script-differences.ts";
import { releasedFolder } from "../support/testdata.ts";

const stepsOf = (text: string) => parseScript(text).flatMap(({ steps }) => steps);

describe("the script of the previous release", () => {
  const steps = stepsOf(readFileSync(previousScriptFile, "utf8"));
  const notes = readFileSync(join(releasedFolder, "../../docs/reference/upgrading.md"), "utf8");

  it("has an exit code for each step", () => {
    const unrecorded = steps.filter(({ exitCode }) => exitCode === undefined);
    assert.deepEqual(unrecorded, [], "record the script");
  });

  it("keeps its commands when the exit codes are written", () => {
    const text = "[a]\n? cat <<END\n  1 line\n  END\n0 false\n";
    assert.deepEqual(stepsOf(withExitCodes(text, new Map([[1, 0]]).set(4, 1))), [
      { line: 1, command: "cat <<END\n1 line\nEND", exitCode: 0 },
      { line: 4, command: "false", exitCode: 1 },
    ]);
  });

  for (const { steps: ends, exitCode, reason, note } of scriptDifferences) {
    it(`differs for ${reason}, as the upgrade notes say: ${note}`, () => {
      assert.ok(notes.replace(/\s+/g, " ").includes(note), "the upgrade notes lack these words");
      for (const end of ends) {
        const found = steps.filter(({ command }) => command.endsWith(end));
        assert.equal(found.length, 1, `exactly one step must end in: ${end}`);
        assert.notEqual(found[0]?.exitCode, exitCode, `no difference: ${end}`);
      }
    });
  }
});
