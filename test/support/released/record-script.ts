import { readFileSync, writeFileSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { parseScript, withExitCodes } from "./recorded-script.ts";
import { releasedBuild, scriptFileOf, versionsWithScripts } from "./released-build.ts";
import { runScript } from "./run-script.ts";

// Runs a released version's script against that version, and writes the exit codes into the script. Run it as root:
//   node dist/test/support/released/record-script.js VERSION
// It prints the output of each step that fails, so that a mistake in a step is not recorded unseen.

const version = must(
  versionsWithScripts.find((candidate) => candidate === process.argv[2]),
  `one of the versions ${versionsWithScripts.join(", ")}`,
);
const file = scriptFileOf(version);
const text = readFileSync(file, "utf8");
const exitCodes = new Map<number, number>();
await runScript(parseScript(text), await releasedBuild(version), ({ step, exitCode, output }) => {
  exitCodes.set(step.line, exitCode);
  if (exitCode !== 0)
    process.stdout.write(`line ${step.line + 1}: ${exitCode} ${step.command}\n${output}\n`);
});
writeFileSync(file, withExitCodes(text, exitCodes));
