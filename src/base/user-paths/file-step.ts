import { once } from "node:events";
import { resolve } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { must } from "../assert.ts";
import { untilAborted } from "../async/deadline.ts";
import { ClusterError, errorMessage, isClusterError } from "../errors.ts";
import { spawn } from "../spawn.ts";

/** When started with this first argument, skepd runs a single `FileStep` instead of the daemon. */
export const fileStepArgument = "file-step";
const stderrLengthMax = 16 * 1024;

/**
 * A file operation that may hang, e.g. on a dead NFS mount, and so runs in a killable subprocess. Its arguments are
 * passed as JSON on the command line, where other users of the host can read them.
 */
export interface FileStep<Args> {
  readonly name: string;
  run(args: Args, input: Readable): Promise<Iterable<Uint8Array> | AsyncIterable<Uint8Array>>;
}

/** Runs a step in a new process of skepd, and yields its output. Throws the step's error, or the signal's reason. */
export async function* runInSubprocess<Args>(
  step: FileStep<Args>,
  args: Args,
  { signal, input }: { readonly signal: AbortSignal; readonly input?: Readable },
): AsyncGenerator<Buffer, void, void> {
  signal.throwIfAborted();
  const program = resolve(must(process.argv[1], "the daemon's program"));
  const command = [process.execPath, program, fileStepArgument, step.name, JSON.stringify(args)];
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command], { detached: true });
  await once(child, "spawn");
  const closed = once(child, "close");
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => {
    stderr = (stderr + chunk.toString()).slice(-stderrLengthMax);
  });
  child.stdin.on("error", () => {}); // If the child stops reading, its exit status explains why.
  if (input === undefined) child.stdin.end();
  else input.once("close", () => child.stdin.end()).pipe(child.stdin);
  try {
    const chunks: AsyncIterator<Buffer> = child.stdout[Symbol.asyncIterator]();
    for (;;) {
      const next = await untilAborted(chunks.next(), signal);
      if (next.done) break;
      yield next.value;
    }
    const [exitCode] = await untilAborted(closed, signal);
    if (exitCode !== 0) throw parseStepError(stderr);
  } finally {
    // Kill the whole process group, since the step may have children. Do not wait: a blocked process can survive
    // SIGKILL.
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (isRunning) process.kill(-must(child.pid, "its pid"), "SIGKILL");
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
  }
}

/** The child side of `runInSubprocess`. */
export async function serveFileStep(steps: readonly FileStep<never>[]): Promise<void> {
  const [name, args = ""] = process.argv.slice(3); // after node, the program and `fileStepArgument`
  try {
    const step = must(
      steps.find((candidate) => candidate.name === name),
      `the step ${name}`,
    );
    await pipeline(await step.run(JSON.parse(args) as never, process.stdin), process.stdout);
    process.stdout.write("", () => process.exit(0));
  } catch (error) {
    const code = isClusterError(error) ? error.code : "INTERNAL";
    const line = `\n${JSON.stringify({ code, message: errorMessage(error) })}`;
    process.stderr.write(line, () => process.exit(1));
  }
}

/** `serveFileStep` reports its error as JSON on the last line of stderr. */
function parseStepError(stderr: string): ClusterError {
  try {
    const reported = JSON.parse(stderr.split("\n").at(-1) ?? "") as Pick<
      ClusterError,
      "code" | "message"
    >;
    return new ClusterError(reported.code, reported.message);
  } catch {
    return new ClusterError("INTERNAL", `a process of the daemon has failed: ${stderr.trim()}`);
  }
}
