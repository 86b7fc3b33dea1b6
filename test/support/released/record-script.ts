import { readFileSync, writeFileSync } from "node:fs";
import { parseScript, withExitCodes } from "./recorded-script.ts";
import { previousRelease, previousScriptFile, releasedBuild } from "./released-build.ts";
import { runScript } from "./run-script.ts";

// Runs the previous release's script against that release, and writes the exit codes into it. Run it as root:
//   node dist/test/support/released/record-script.js
// It prints the output of each step that fails, so that a mistake in a step is not recorded unseen.

const text = readFileSync(previousScriptFile, "utf8");
const exitCodes = new Map<number, number>();
await runScript(
  parseScript(text),
  await releasedBuild(previousRelease),
  ({ step, exitCode, output }) => {
    exitCodes.set(step.line, exitCode);
    if (exitCode !== 0)
      process.stdout.write(`line ${step.line + 1}: ${exitCode} ${step.command}\n${output}\n`);
  },
);
writeFileSync(previousScriptFile, withExitCodes(text, exitCodes));
