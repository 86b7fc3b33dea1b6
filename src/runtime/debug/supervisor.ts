import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import { unmount } from "../../base/kernel/linux.ts";
import { isAlive } from "../container/process-identity.ts";
import { endProcesses, removeDebugContainer, signalAll } from "./end-processes.ts";
import { type DebugOrder, mountTools } from "./mount-tools.ts";

const [notStartedExitCode, killedExitCode] = [125, 137];
/** Without a caller, runc gets so long for its start, and again for its end. */
const patienceMs = 5000;
/** Where /proc has another name for a namespace than runc. */
const procNames: Readonly<Record<string, string>> = { mount: "mnt", network: "net" };

/**
 * Runs the container that the parent's first message orders, on this process's standard streams. Further messages
 * interrupt the command, and the end of the channel kills it. Resolves with its exit code when nothing is left.
 */
export async function superviseDebug(clock: Clock): Promise<number> {
  if (!process.connected) return notStartedExitCode;
  const dismissed = new Promise((resolve) => {
    process.on("disconnect", resolve).on("SIGTERM", resolve);
  });
  try {
    const ordered = new Promise<DebugOrder>((resolve) => process.once("message", resolve));
    const order = await Promise.race([ordered, dismissed.then(() => undefined)]);
    if (order === undefined) return notStartedExitCode;
    const namespaces = await openNamespaces(order);
    await mountTools(
      order,
      new Map(namespaces.map(({ type, fd }) => [type, `/proc/${process.pid}/fd/${fd}`])),
    );
    // From its start on, only the container may hold the task's volumes and network, which then end with the task.
    const release = (): void => {
      unmount(order.config.root.path);
      for (const { fd } of namespaces) closeSync(fd);
    };
    return await run(order, dismissed, release, clock);
  } catch (error) {
    tell(`cannot start the tools: ${errorMessage(error)}`);
    return notStartedExitCode;
  }
}

// They are held open, because another process may get the task's pid.
async function openNamespaces({ task, config }: DebugOrder) {
  const opened = config.linux.namespaces.map(({ type }) => ({
    type,
    fd: openSync(`/proc/${task.pid}/ns/${procNames[type] ?? type}`, "r"),
  }));
  if (!(await isAlive(task))) throw failedPrecondition("the task has ended");
  return opened;
}

async function run(
  order: DebugOrder,
  dismissed: Promise<unknown>,
  release: () => void,
  clock: Clock,
): Promise<number> {
  const { id, bundle, config, task } = order;
  const cgroup = { version: order.cgroupVersion, path: config.linux.cgroupsPath };
  const args = ["--root", join(bundle, "runc"), "--log", "/dev/null", "run", "--preserve-fds", "1"];
  const runc = spawn(order.runcPath, [...args, "--bundle", bundle, id], {
    stdio: [0, 1, 2, "pipe"],
  });
  const exited = once(runc, "close");
  const reports = runc.stdio[3]?.on("error", () => {}); // runc exits, too.
  let exitCode = notStartedExitCode;
  const started = new Promise((resolve) =>
    reports?.once("data", () => {
      exitCode = killedExitCode;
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
  const impatient = () => dismissed.then(() => sleep(clock, patienceMs));
  try {
    await Promise.race([started, exited, impatient()]);
    release();
    await Promise.race([finished, exited, dismissed]);
    await endProcesses(cgroup, clock);
    // A caller may read the rest of the output as slowly as it likes.
    await Promise.race([exited, impatient()]);
  } finally {
    runc.kill("SIGKILL");
    await removeDebugContainer(cgroup, clock);
  }
  if (exitCode === killedExitCode && !existsSync(`/proc/${task.pid}/root`))
    tell("The task has ended.");
  return exitCode;
}

// `process.stderr` would change the mode of a file that runc shares.
function tell(text: string): void {
  try {
    writeSync(2, `${text}\n`);
  } catch {
    // The daemon is gone.
  }
}
