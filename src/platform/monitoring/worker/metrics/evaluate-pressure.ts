import type { PressureKind } from "../../../../api/syntax/node-pressure.ts";
import { elapsedInWords } from "../../../../base/elapsed.ts";
import { formatBytes } from "../../../../base/size.ts";
import type { DiskForecast } from "../../../../gen/skep/DiskForecast.ts";
import type { Strain } from "../../../../gen/skep/Strain.ts";
import { diskShareOf } from "../../../../model/usage.ts";
import type { HostCounters } from "./host-counters.ts";
import type { Disk } from "./read-disks.ts";

/** Usage ratios at which the "nearly full" condition is raised and cleared. */
const diskThresholds = { begin: 0.9, end: 0.87 };
const minuteMs = 60_000;

export interface PressureInputs extends Pick<HostCounters, "cores" | "load" | "longLoad"> {
  /** The fullest first. */
  readonly disks: readonly (Disk & { readonly forecast: DiskForecast | null })[];
  readonly stackOf: (volume: string) => string;
}

/**
 * Computes the host's pressure conditions (`Strain`): high load, disk nearly full, and disk filling up. Each change is
 * a Raft write, so a condition is only updated when its value has changed significantly.
 */
export function evaluatePressure(inputs: PressureInputs, before: readonly Strain[]): Strain[] {
  const last = (kind: PressureKind) => before.find((condition) => condition.kind === kind);
  return [
    loadCondition(inputs, last("node-load")),
    diskUsageCondition(inputs, last("disk-use")),
    diskFillingCondition(inputs, last("disk-filling")),
  ].filter((condition) => condition !== undefined);
}

/** A token bucket that rate-limits reported changes. The last few tokens are reserved for clearing a condition. */
export const changeBudget = { tokensMax: 20, refillMs: 5 * minuteMs, reservedForClearing: 4 };

/** Whether there are enough tokens to report a change. A new condition is always reported. */
export function mayReport(
  before: readonly Strain[],
  after: readonly Strain[],
  tokens: number,
): boolean {
  if (after.some(({ kind }) => before.every((condition) => condition.kind !== kind))) return true;
  const clearsCondition = after.length < before.length;
  return tokens >= 1 + (clearsCondition ? 0 : changeBudget.reservedForClearing);
}

// Both averages must be high: the 5-minute one ignores bursts, and the 1-minute one clears the condition early.
function loadCondition(
  { cores, load, longLoad }: PressureInputs,
  last?: Strain,
): Strain | undefined {
  // Hysteresis: the condition is raised at twice the load at which it is cleared.
  const threshold = (last ? 1 : 2) * (cores + 1);
  const isOverloaded = Math.min(load, longLoad) > threshold;
  if (!isOverloaded) return undefined;
  if (last && isNear(last.figure, load, 1.25)) return last;
  const message = `the load is about ${Math.round(load)} on ${cores} ${cores === 1 ? "core" : "cores"}`;
  return newCondition("node-load", load, message);
}

function diskUsageCondition({ disks: [disk] }: PressureInputs, last?: Strain): Strain | undefined {
  if (disk === undefined) return undefined;
  const share = diskShareOf(disk.usedBytes, disk.freeBytes);
  if (share < (last ? diskThresholds.end : diskThresholds.begin)) return undefined;
  if (last && Math.abs(last.figure - share) < 0.01) return last;
  const message = `the disk at ${disk.folder} is ${Math.round(100 * share)}% full`;
  return newCondition("disk-use", share, message);
}

function diskFillingCondition(
  { disks, stackOf }: PressureInputs,
  last?: Strain,
): Strain | undefined {
  const [soonest] = disks
    .flatMap(({ folder, freeBytes, forecast }) =>
      forecast
        ? { ...forecast, folder, leftMs: Math.max(minuteMs, freeBytes / forecast.bytesPerMs) }
        : [],
    )
    .sort((a, b) => a.leftMs - b.leftMs);
  if (soonest === undefined) return undefined;
  const { folder, leftMs, bytesPerMs, volume } = soonest;
  if (last?.volume === volume && isNear(last.figure, leftMs, 1.5)) return last;
  const rate = formatBytes(bytesPerMs * 60 * minuteMs);
  // A full disk keeps its last forecast, whose rate need not be what has filled it.
  const when =
    leftMs > minuteMs
      ? `will be full in about ${elapsedInWords(leftMs).replace("About ", "")}, at ${rate} an hour`
      : "is full, or will be within a minute";
  const message = `the disk at ${folder} ${when}`;
  return { ...newCondition("disk-filling", leftMs, message), volume, stack: stackOf(volume) };
}

function newCondition(kind: PressureKind, figure: number, message: string): Strain {
  return { kind, figure, message, volume: "", stack: "" };
}

function isNear(a: number, b: number, factor: number): boolean {
  return a < b * factor && b < a * factor;
}
