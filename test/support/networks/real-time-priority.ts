import { tryCommand } from "../../../src/base/command.ts";

/**
 * Lets a process run ahead of a busy machine's other work, where the kernel allows that. A low niceness would count
 * only within the process's own session or cgroup. All threads need the priority: a main thread that spins while it
 * waits for an ordinary thread keeps that thread off the CPU for seconds.
 */
export async function setRealTimePriority(pid: number): Promise<void> {
  await tryCommand("chrt", ["--all-tasks", "--rr", "--reset-on-fork", "--pid", "1", String(pid)]);
}
