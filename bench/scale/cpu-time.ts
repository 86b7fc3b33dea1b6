import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { cgroupFolder } from "../../src/runtime/cgroups/cgroup-paths.ts";
import { readHostInfo } from "../../src/runtime/host-info.ts";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { readText } from "../../test/support/cluster/test-hosts.ts";

const { cgroupVersion } = await readHostInfo();
/** The unit of /proc/PID/stat. */
const tickMs = 10;

export interface CpuTime {
  readonly skepdMs: number;
  /** All that skepd has started, except the containers: nft, runc, HAProxy, the DNS resolver, wireguard-go and so on. */
  readonly programsMs: number;
}

/** Has the daemon start in a cgroup of its own, which also counts the programs that have ended. */
export function countCpuOf(daemon: TestDaemon): void {
  mkdirSync(folderOf(daemon), { recursive: true });
  daemon.prefix = ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', folderOf(daemon)];
}

/** Returns a function that adds up the CPU time of some of these daemons since now. It leaves out those that have ended. */
export function startCpuTimer(
  daemons: readonly TestDaemon[],
): (some: readonly TestDaemon[]) => CpuTime {
  const before = new Map(daemons.map((daemon) => [daemon, cpuTimeOf(daemon)]));
  return (some) => {
    const sum = { skepdMs: 0, programsMs: 0 };
    for (const daemon of some) {
      const [start, end] = [before.get(daemon), cpuTimeOf(daemon)];
      if (start === undefined || end === undefined) continue;
      sum.skepdMs += end.skepdMs - start.skepdMs;
      sum.programsMs += end.programsMs - start.programsMs;
    }
    return sum;
  };
}

export function totalMs({ skepdMs, programsMs }: CpuTime): number {
  return skepdMs + programsMs;
}

export function scaled({ skepdMs, programsMs }: CpuTime, factor: number): CpuTime {
  return { skepdMs: skepdMs * factor, programsMs: programsMs * factor };
}

export function added(a: CpuTime, b: CpuTime): CpuTime {
  return { skepdMs: a.skepdMs + b.skepdMs, programsMs: a.programsMs + b.programsMs };
}

/** The CPU time of a process without its children; NaN if it has ended. */
export function cpuMsOf(pid: number | undefined): number {
  const fields = readText(`/proc/${pid}/stat`).split(") ")[1]?.split(" ");
  return (Number(fields?.[11]) + Number(fields?.[12])) * tickMs;
}

function cpuTimeOf(daemon: TestDaemon): CpuTime | undefined {
  const skepdMs = cpuMsOf(daemon.pid);
  if (Number.isNaN(skepdMs)) return undefined;
  const read = (file: string) => readText(join(folderOf(daemon), file));
  const allMs =
    cgroupVersion === "v2"
      ? Number(/usage_usec (\d+)/.exec(read("cpu.stat"))?.[1]) / 1e3
      : Number(read("cpuacct.usage")) / 1e6;
  return { skepdMs, programsMs: allMs - skepdMs };
}

function folderOf({ host }: TestDaemon): string {
  return cgroupFolder(cgroupVersion, "cpuacct", `${host.cgroup}/system`);
}
