import type { Socket } from "node:net";
import { setStarvationAwareTimer } from "./async/starvation-aware-timer.ts";
import { sleep, systemClock } from "./clock.ts";
import { ClusterError } from "./errors.ts";
import { cpuWaitMs } from "./kernel/cpu-wait.ts";
import { posixSpawn } from "./kernel/posix-spawn.ts";

const outputBytesMax = 4 * 1024 * 1024;
/** How long to wait for exit after SIGKILL. A process blocked on a network file system may not die. */
const killedWaitMs = 1000;
/** The timeout runs in two halves, so that one suspension of this process cannot use up all of it. */
const timeoutSteps = 2;

export interface CommandOptions {
  readonly input?: string | Uint8Array;
  /** After this time the program is killed, and the call fails with DEADLINE_EXCEEDED. 30 s when absent. */
  readonly timeoutMs?: number;
  /** Kills the program. The call then fails with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly env?: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Receives the standard output as it arrives, without a size limit. */
  readonly onStdout?: (chunk: Buffer) => void;
}

export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program without a shell, and resolves with its output for any exit code. Output above 4 MiB is dropped. */
export async function tryCommand(
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { timeoutMs = 30_000, signal } = options;
  signal?.throwIfAborted();
  const child = posixSpawn(file, args, {
    input: options.input ?? "",
    env: options.env,
    cwd: options.cwd,
  });
  let isKilled = false;
  const kill = (): void => {
    isKilled = true;
    process.kill(child.pid, "SIGKILL");
    // Grandchild processes may still hold the pipes open.
    child.stdout.destroy();
    child.stderr.destroy();
  };
  // Extend the timeout under CPU starvation: a starved child is not hung, and if this process is starved, the child may
  // already have finished.
  const starvedMs = (): number => cpuWaitMs("self") + cpuWaitMs(child.pid);
  const clock = { ...systemClock, starvedMs };
  const timer = setStarvationAwareTimer(clock, timeoutMs, timeoutSteps, kill);
  signal?.addEventListener("abort", kill);
  if (options.onStdout) child.stdout.on("data", options.onStdout);
  const [stdout, stderr] = await Promise.all([collect(child.stdout), collect(child.stderr)]);
  timer.cancel();
  signal?.removeEventListener("abort", kill);
  if (isKilled) {
    await Promise.race([child.reap(), sleep(systemClock, killedWaitMs)]);
    signal?.throwIfAborted();
    throw new ClusterError("DEADLINE_EXCEEDED", `${file} did not finish within ${timeoutMs} ms`);
  }
  const exitCode = await child.reap();
  return { exitCode, stdout, stderr };
}

/** Like `tryCommand`, but throws INTERNAL with the program's stderr when the exit code is not 0. */
export async function runCommand(
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const result = await tryCommand(file, args, options);
  if (result.exitCode !== 0) {
    const reason = result.stderr.trim() || result.stdout.trim() || `exit code ${result.exitCode}`;
    throw new ClusterError("INTERNAL", `${file} ${args[0] ?? ""} failed: ${reason}`);
  }
  return result;
}

function collect(stream: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return new Promise((resolve) => {
    stream.on("data", (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= outputBytesMax) chunks.push(chunk);
    });
    stream.on("error", () => {}); // "close" follows
    stream.on("close", () => resolve(Buffer.concat(chunks).toString()));
  });
}
