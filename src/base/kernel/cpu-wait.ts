import { readFileSync } from "node:fs";

/**
 * For how long in all the main thread of a process was ready to run, but had to wait for a processor or for its
 * cgroup's quota (the kernel's sched-stats.rst). It is 0 if the process has ended, or if the kernel does not count it.
 */
export function cpuWaitMs(pid: number | "self"): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ")[1]) / 1e6 || 0;
  } catch {
    return 0;
  }
}
