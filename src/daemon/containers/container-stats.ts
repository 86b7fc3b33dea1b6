import { type CpuInfo, cpus, totalmem } from "node:os";
import type { ContainerStatsData } from "../../rest/backend/containers.ts";
import type { ContainerStats } from "../../runtime/cgroups/stats.ts";

/** The resource usage of a container and of the host, as the API shows it. */
export function statsData(stats: ContainerStats): ContainerStatsData {
  return {
    ...stats,
    cpuTotalNanos: stats.cpuNanos,
    cpuKernelNanos: stats.cpuSystemNanos,
    systemCpuNanos: cpus().reduce((sum, { times }) => sum + totalMs(times), 0) * 1e6,
    onlineCpus: cpus().length,
    memoryLimitBytes: stats.memoryLimitBytes || totalmem(),
    networks: Object.entries(stats.networks).map(([name, counters]) => ({ name, ...counters })),
  };
}

function totalMs(times: CpuInfo["times"]): number {
  return times.user + times.nice + times.sys + times.idle + times.irq;
}
