import { spawnSync } from "node:child_process";
import { declaredPrograms } from "./declared-programs.ts";
import { canHidePrograms, withOnlyPrograms } from "./only-programs.ts";

// Runs compiled test files with all their output, and with the programs that the runner gives them. Files with the same
// programs share a process. Usage: files-main.js test/FILE.test.ts … [OPTIONS OF MOCHA]

const words = process.argv.slice(2);
const options = words.filter((word) => !word.endsWith(".test.ts"));
const byPrograms = new Map<string | undefined, string[]>();
for (const word of words.filter((one) => !options.includes(one))) {
  const file = word.slice("test/".length, -".test.ts".length);
  const key = declaredPrograms([file])?.join();
  byPrograms.set(key, [...(byPrograms.get(key) ?? []), file]);
}

const hides = canHidePrograms();
for (const files of byPrograms.values()) {
  const [program = "", ...args] = [
    ...withOnlyPrograms(declaredPrograms(files), hides),
    "node_modules/.bin/mocha",
    ...files.map((file) => `dist/test/${file}.test.js`),
    ...options,
  ];
  if (spawnSync(program, args, { stdio: "inherit" }).status !== 0) process.exitCode = 1;
}
