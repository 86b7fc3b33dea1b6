import { spawn } from "node:child_process";
import { once } from "node:events";
import { stripVTControlCharacters } from "node:util";
import type { Job } from "./jobs.ts";
import type { TestRun } from "./test-runs.ts";

/** Of a longer output, only the end is kept. */
const outputLettersMax = 4_000_000;
/** Ends a process that hangs outside mocha's timeouts. The emulated machines can need an hour with an empty cache. */
const timeoutMs = 90 * 60_000;
const interruptedLinesMax = 30;

/** Runs a job's files, and collects their output. `prefix` is a command that runs mocha's. */
export async function runMocha({ title, files }: Job, prefix: readonly string[]): Promise<TestRun> {
  const startMs = performance.now();
  const paths = files.map((file) => `dist/test/${file}.test.js`);
  const [program = "", ...args] = [...prefix, "node_modules/.bin/mocha", ...paths];
  const child = spawn(program, args, {
    stdio: ["ignore", "pipe", "pipe"],
    timeout: timeoutMs,
    killSignal: "SIGKILL",
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      output += chunk;
      if (output.length > outputLettersMax) output = output.slice(-outputLettersMax / 2);
    });
  }
  const reportInterruption = () => {
    const lastLines = output.split("\n").slice(-interruptedLinesMax).join("\n");
    process.stdout.write(`${title} was still running. Its output ends with:\n${lastLines}\n`);
  };
  process.on("exit", reportInterruption);
  await once(child, "close");
  process.off("exit", reportInterruption);
  return {
    title,
    files,
    exitCode: child.exitCode,
    signal: child.signalCode,
    output: stripVTControlCharacters(output),
    seconds: (performance.now() - startMs) / 1000,
  };
}
