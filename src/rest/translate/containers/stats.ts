import type { ContainerData, ContainerStatsData } from "../../backend/containers.ts";
import { millisJson } from "../fields/time.ts";

/** Docker's JSON of a sample for GET /containers/{id}/stats. `previous` is the preceding sample. */
export function statsJson(
  container: ContainerData,
  stats: ContainerStatsData,
  previous: ContainerStatsData | undefined,
): object {
  return {
    name: `/${container.name}`,
    id: container.id,
    read: millisJson(stats.readAtMs),
    preread: millisJson(previous?.readAtMs ?? 0),
    num_procs: 0,
    cpu_stats: cpuJson(stats),
    precpu_stats: cpuJson(previous),
    memory_stats: {
      usage: stats.memoryUsageBytes,
      stats: stats.memoryDetails,
      limit: stats.memoryLimitBytes,
    },
    pids_stats: {
      current: stats.pids,
      ...(stats.pidsLimit === 0 ? {} : { limit: stats.pidsLimit }),
    },
    blkio_stats: {
      io_service_bytes_recursive: [
        { major: 0, minor: 0, op: "read", value: stats.blockReadBytes },
        { major: 0, minor: 0, op: "write", value: stats.blockWriteBytes },
      ],
    },
    networks: Object.fromEntries(
      stats.networks.map((network) => [
        network.name,
        {
          rx_bytes: network.receivedBytes,
          rx_packets: network.receivedPackets,
          rx_errors: 0,
          rx_dropped: 0,
          tx_bytes: network.sentBytes,
          tx_packets: network.sentPackets,
          tx_errors: 0,
          tx_dropped: 0,
        },
      ]),
    ),
    storage_stats: {},
  };
}

function cpuJson(stats: ContainerStatsData | undefined): object {
  return {
    cpu_usage: {
      total_usage: stats?.cpuTotalNanos ?? 0,
      usage_in_usermode: stats?.cpuUserNanos ?? 0,
      usage_in_kernelmode: stats?.cpuKernelNanos ?? 0,
    },
    system_cpu_usage: stats?.systemCpuNanos ?? 0,
    online_cpus: stats?.onlineCpus ?? 0,
    throttling_data: {
      periods: stats?.cpuPeriods ?? 0,
      throttled_periods: stats?.throttledPeriods ?? 0,
      throttled_time: stats?.throttledNanos ?? 0,
    },
  };
}
