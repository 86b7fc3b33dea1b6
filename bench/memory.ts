import { readdirSync, readFileSync, statSync } from "node:fs";

/**
 * Processes in the network namespace of this name: a host's daemon and its helpers, but not containers, which have
 * their own.
 */
export function processesOf(namespace: string): number[] {
  const { ino } = statSync(`/run/netns/${namespace}`);
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && isIn(name, ino))
    .map(Number);
}

/** Resident memory of these processes in MB (10^6 bytes). Processes that have ended are ignored. */
export function residentMegabytes(pids: readonly number[]): number {
  return totalMegabytes(pids, "status", "VmRSS");
}

/** Resident memory of a running process in MB (10^6 bytes): now (`VmRSS`) or at its peak (`VmHWM`). */
export function memoryMegabytes(pid: number | undefined, field: "VmRSS" | "VmHWM"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return (Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(status)?.[1] ?? 0) * 1024) / 1e6;
}

/**
 * The memory of these processes in MB (10^6 bytes). `Pss` divides each shared page among its users, so it
 * depends on how many other Node processes run. `Pss_Anon` leaves out the pages of files.
 */
export function proportionalMegabytes(
  pids: readonly number[],
  field: "Pss" | "Pss_Anon" = "Pss",
): number {
  return totalMegabytes(pids, "smaps_rollup", field);
}

function isIn(pid: string, namespaceInode: number): boolean {
  try {
    return statSync(`/proc/${pid}/ns/net`).ino === namespaceInode;
  } catch {
    return false; // The process has ended.
  }
}

function totalMegabytes(pids: readonly number[], file: string, field: string): number {
  return (pids.reduce((sum, pid) => sum + kilobytes(pid, file, field), 0) * 1024) / 1e6;
}

function kilobytes(pid: number, file: string, field: string): number {
  try {
    const text = readFileSync(`/proc/${pid}/${file}`, "utf8");
    return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(text)?.[1] ?? 0);
  } catch {
    return 0;
  }
}
