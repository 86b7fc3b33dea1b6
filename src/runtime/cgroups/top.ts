import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { CgroupVersion } from "../host-info.ts";
import { cgroupFolder } from "./cgroup-paths.ts";
import { ProbeCgroup } from "./probe-cgroup.ts";

/** A process of a container. Process ids are those of the host's namespace. */
export interface ProcessRow {
  readonly pid: number;
  readonly parentPid: number;
  readonly uid: number;
  readonly state: string;
  /** CPU time in milliseconds. */
  readonly cpuMs: number;
  readonly command: string;
}

/** Lists the processes of a cgroup. Processes that exit meanwhile are left out. */
export async function listProcesses(
  version: CgroupVersion,
  cgroupsPath: string,
): Promise<ProcessRow[]> {
  const folder = cgroupFolder(version, "pids", cgroupsPath);
  const text = await readFile(join(folder, "cgroup.procs"), "utf8").catch(() => "");
  // A process outside our PID namespace is listed as 0.
  const pids = text.split("\n").filter((line) => line !== "" && line !== "0");
  // On cgroup v2, the container's own cgroup does not list the processes of its health checks.
  const probes = version === "v2" ? await ProbeCgroup.list(version, cgroupsPath) : [];
  const all = [...pids.map(Number), ...probes.flatMap((probe) => probe.pids())];
  const rows = await Promise.all(all.map(readProcess));
  return rows.filter((row) => row !== undefined);
}

async function readProcess(pid: number): Promise<ProcessRow | undefined> {
  try {
    const [stat, status, commandLine] = await Promise.all([
      readFile(`/proc/${pid}/stat`, "utf8"),
      readFile(`/proc/${pid}/status`, "utf8"),
      readFile(`/proc/${pid}/cmdline`, "utf8"),
    ]);
    return parseProcess(pid, stat, status, commandLine);
  } catch {
    return undefined;
  }
}

/** Parses the texts of /proc/PID/stat, status and cmdline. */
export function parseProcess(
  pid: number,
  stat: string,
  status: string,
  commandLine: string,
): ProcessRow {
  // The format is "PID (NAME) STATE PPID …", and the name may itself contain spaces and parentheses.
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ");
  const name = stat.slice(stat.indexOf("(") + 1, nameEnd);
  const command = commandLine.split("\0").join(" ").trim();
  // utime + stime, in clock ticks of 10 ms.
  const ticks = Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
  return {
    pid,
    parentPid: Number(fields[1] ?? 0),
    uid: Number(/^Uid:\s+(\d+)/m.exec(status)?.[1] ?? 0),
    state: fields[0] ?? "?",
    cpuMs: ticks * 10,
    command: command === "" ? `[${name}]` : command,
  };
}
