import { tryCommand } from "../../../src/base/command.ts";

/**
 * Lets a process's main thread run ahead of a busy machine's other work, where the kernel allows that. A low niceness
 * would count only within the process's own session or cgroup.
 */
export async function setRealTimePriority(pid: number): Promise<void> {
  await tryCommand("chrt", ["--rr", "--reset-on-fork", "--pid", "1", String(pid)]);
}
