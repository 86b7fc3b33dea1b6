import { spawn } from "node:child_process";
import { once } from "node:events";
import { stripVTControlCharacters } from "node:util";
import type { Job } from "./jobs.ts";
import type { TestRun } from "./test-runs.ts";

/** Of a longer output, only the end is kept. */
const outputLettersMax = 4_000_000;

/** Runs a job's files, and collects their output. `prefix` is a command that runs mocha's. */
export async function runMocha({ title, files }: Job, prefix: readonly string[]): Promise<TestRun> {
  const startMs = performance.now();
  const paths = files.map((file) => `dist/test/${file}.test.js`);
  const [program = "", ...args] = [...prefix, "node_modules/.bin/mocha", ...paths];
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      output += chunk;
      if (output.length > outputLettersMax) output = output.slice(-outputLettersMax / 2);
    });
  }
  await once(child, "close");
  return {
    title,
    files,
    exitCode: child.exitCode,
    output: stripVTControlCharacters(output),
    seconds: (performance.now() - startMs) / 1000,
  };
}
