import { once } from "node:events";
import { closeSync, existsSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import { unmount } from "../../base/kernel/linux.ts";
import { spawn } from "../../base/spawn.ts";
import { isAlive } from "../container/process-identity.ts";
import { killDebugProcesses, removeDebugContainer, signalAll } from "./kill-processes.ts";
import { type DebugRequest, mountTools } from "./mount-tools.ts";

const [notStartedExitCode, killedExitCode] = [125, 137];
/** Once the daemon has disconnected, how long to wait for runc to start, and again for it to exit. */
const runcTimeoutMs = 5000;
/** Namespace types whose names in /proc differ from the OCI names. */
const procNames: Readonly<Record<string, string>> = { mount: "mnt", network: "net" };

/**
 * Runs the debug container described by the parent's first IPC message, on this process's standard streams. Any later
 * message sends SIGINT to the command, and closing the channel kills it. Resolves with the exit code after cleanup.
 */
export async function superviseDebug(clock: Clock): Promise<number> {
  if (!process.connected) return notStartedExitCode;
  const cancelled = new Promise((resolve) => {
    process.on("disconnect", resolve).on("SIGTERM", resolve);
  });
  try {
    const received = new Promise<DebugRequest>((resolve) => process.once("message", resolve));
    const request = await Promise.race([received, cancelled.then(() => undefined)]);
    if (request === undefined) return notStartedExitCode;
    const namespaces = await openNamespaces(request);
    await mountTools(
      request,
      new Map(namespaces.map(({ type, fd }) => [type, `/proc/${process.pid}/fd/${fd}`])),
    );
    // Drop our references once the container has started, so that they cannot keep the task's volumes and network
    // alive.
    const release = (): void => {
      unmount(request.config.root.path);
      for (const { fd } of namespaces) closeSync(fd);
    };
    return await run(request, cancelled, release, clock);
  } catch (error) {
    printError(`cannot start the tools: ${errorMessage(error)}`);
    return notStartedExitCode;
  }
}

// Open the namespaces first and verify the process afterwards, to guard against pid reuse.
async function openNamespaces({ task, config }: DebugRequest) {
  const opened = config.linux.namespaces.map(({ type }) => ({
    type,
    fd: openSync(`/proc/${task.pid}/ns/${procNames[type] ?? type}`, "r"),
  }));
  if (!(await isAlive(task))) throw failedPrecondition("the task has ended");
  return opened;
}

async function run(
  request: DebugRequest,
  cancelled: Promise<unknown>,
  release: () => void,
  clock: Clock,
): Promise<number> {
  const { id, bundle, config, task } = request;
  const cgroup = { version: request.cgroupVersion, path: config.linux.cgroupsPath };
  const args = ["--root", join(bundle, "runc"), "--log", "/dev/null", "run", "--preserve-fds", "1"];
  const runc = spawn(request.runcPath, [...args, "--bundle", bundle, id], {
    stdio: [0, 1, 2, "pipe"],
  });
  const exited = once(runc, "close");
  // The container's wrapper script writes to fd 3: an empty line at the start, then the exit code.
  const reports = runc.stdio[3]?.on("error", () => {}); // runc exits, too.
  let exitCode = notStartedExitCode;
  const started = new Promise((resolve) =>
    reports?.once("data", () => {
      exitCode = killedExitCode; // until the script reports the real code
      resolve(undefined);
    }),
  );
  const finished = new Promise((resolve) =>
    reports?.on("data", (chunk: Buffer) => {
      const code = /\d{1,3}/.exec(chunk.toString())?.[0];
      if (code === undefined) return;
      exitCode = Number(code);
      resolve(undefined);
    }),
  );
  process.on("SIGWINCH", () => runc.kill("SIGWINCH"));
  process.on("message", () => void signalAll(cgroup, "SIGINT"));
  const timeoutAfterCancel = () => cancelled.then(() => sleep(clock, runcTimeoutMs));
  try {
    await Promise.race([started, exited, timeoutAfterCancel()]);
    release();
    await Promise.race([finished, exited, cancelled]);
    await killDebugProcesses(cgroup, clock);
    // There is no timeout while the client is still connected and reading the remaining output.
    await Promise.race([exited, timeoutAfterCancel()]);
  } finally {
    runc.kill("SIGKILL");
    await removeDebugContainer(cgroup, clock);
  }
  if (exitCode === killedExitCode && !existsSync(`/proc/${task.pid}/root`))
    printError("The task has ended.");
  return exitCode;
}

// Avoids `process.stderr`, which would change the flags of a descriptor shared with runc.
function printError(text: string): void {
  try {
    writeSync(2, `${text}\n`);
  } catch {
    // The daemon is gone.
  }
}
