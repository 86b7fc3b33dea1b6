import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { parseScript } from "../../support/released/recorded-script.ts";
import { previousRelease, previousScriptFile } from "../../support/released/released-build.ts";
import { runScript } from "../../support/released/run-script.ts";
import { differenceOf } from "../../support/released/script-differences.ts";

describe(`the recorded script of ${previousRelease}`, function () {
  this.timeout(900_000);

  it("gets the same exit codes, except for exactly the intended differences", async () => {
    const sections = parseScript(readFileSync(previousScriptFile, "utf8"));
    const surprises: string[] = [];
    await runScript(sections, projectRoot, ({ step, exitCode, output }) => {
      const wanted = differenceOf(step)?.exitCode ?? step.exitCode;
      if (exitCode !== wanted)
        surprises.push(
          `line ${step.line + 1}: exit ${exitCode} instead of ${wanted}: ${step.command}\n${output}`,
        );
    });
    assert.ok(surprises.length === 0, surprises.join("\n"));
  });
});
