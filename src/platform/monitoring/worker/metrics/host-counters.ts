import type { HostUsage } from "../../../../gen/skep/HostUsage.ts";

/** Host-wide kernel counters. Unavailable values are NaN. */
export interface HostCounters {
  readonly cores: number;
  /** CPU time since boot, summed over all cores, in ticks. */
  readonly ticks: { readonly all: number; readonly busy: number; readonly stolen: number };
  /** The 1-minute and 5-minute load averages. */
  readonly load: number;
  readonly longLoad: number;
  readonly memoryBytes: number;
  readonly memoryTotalBytes: number;
  /** Pressure stall information (PSI): microseconds since boot during which at least one process was stalled. */
  readonly waited: Readonly<Record<"cpu" | "memory" | "io", number>>;
}

/** Reads the counters from proc(5). `read` returns "" for a missing or disabled file, which can happen with PSI. */
export function readHostCounters(read: (path: string) => string): HostCounters {
  const stat = read("/proc/stat");
  // Columns after the eighth are guest time, which is already included in user and nice.
  const times = (/^cpu +(.*)/.exec(stat)?.[1] ?? "NaN").split(" ", 8).map(Number);
  const [, , , idle = 0, ioWait = 0, , , stolen = 0] = times;
  const all = times.reduce((sum, time) => sum + time);
  const [, load, longLoad] = /^(\S+) (\S+)/.exec(read("/proc/loadavg")) ?? [];
  const memory = read("/proc/meminfo");
  const memoryTotalBytes = 1024 * Number(/^MemTotal: +(\d+)/m.exec(memory)?.[1]);
  const waited = (name: string) =>
    Number(/^some .*total=(\d+)/.exec(read(`/proc/pressure/${name}`))?.[1]);
  return {
    cores: stat.match(/^cpu\d/gm)?.length ?? Number.NaN,
    ticks: { all, busy: all - idle - ioWait - stolen, stolen },
    load: Number(load),
    longLoad: Number(longLoad),
    memoryBytes: memoryTotalBytes - 1024 * Number(/^MemAvailable: +(\d+)/m.exec(memory)?.[1]),
    memoryTotalBytes,
    waited: { cpu: waited("cpu"), memory: waited("memory"), io: waited("io") },
  };
}

/** The host's resource usage between two readings. */
export function hostUsageBetween(
  before: HostCounters,
  after: HostCounters,
  elapsedMs: number,
): Omit<HostUsage, "diskUsedBytes" | "diskFreeBytes"> {
  const time = (name: "busy" | "stolen") =>
    shareOf(after.ticks[name] - before.ticks[name], after.ticks.all - before.ticks.all);
  const pressure = (name: keyof HostCounters["waited"]) =>
    shareOf(after.waited[name] - before.waited[name], elapsedMs * 1_000);
  return {
    cpu: time("busy"),
    steal: time("stolen"),
    load: after.load,
    memoryBytes: Math.max(0, after.memoryBytes),
    memoryTotalBytes: after.memoryTotalBytes,
    cpuPressure: pressure("cpu"),
    memoryPressure: pressure("memory"),
    ioPressure: pressure("io"),
  };
}

// Counters can go back when a virtual machine is migrated.
function shareOf(part: number, whole: number): number {
  return part >= 0 && whole > 0 ? Math.min(1, part / whole) : Number.NaN;
}
