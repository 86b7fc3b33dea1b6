import type { DiskForecast } from "../../../../gen/skep/DiskForecast.ts";
import type { DiskSpan } from "../../../../gen/skep/DiskSpan.ts";
import { diskShareOf } from "../../../../model/usage.ts";
import { bucketSpans, largestSpike, lowestUsage, mergeSpans } from "./disk-spans.ts";
import type { Disk } from "./read-disks.ts";

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** A lookback window, split into buckets that must all show growth, and how far ahead its trend is extrapolated. */
type Window = readonly [lengthMs: number, buckets: number, horizonMs: number];

const windows: readonly Window[] = [
  [2 * minute, 4, 30 * minute],
  [5 * minute, 4, 2 * hour],
  [10 * minute, 4, 6 * hour],
  [hour, 4, day],
  [3 * hour, 4, 2 * day],
  [12 * hour, 4, 2 * day],
  // Daily buckets reveal growth that happens once a night, or is hidden under a sawtooth pattern.
  [3 * day, 3, 2 * day],
];
/** Hysteresis: while a forecast is active, the horizon is extended by this factor. */
const hysteresisFactor = 1.5;
/** Each bucket must have grown by at least this fraction of the median growth. */
const steadiness = 0.25;
/** A rise of up to this factor times an earlier spike is assumed to be a repeat of that spike. */
const spikeMargin = 1.25;
/** Above this usage ratio, growth may have stopped only because the disk is full. */
const fullShare = 0.99;
/** The history must cover this fraction of a window. */
const coverageMin = 0.9;
/** A forecast names a volume that accounts for at least this fraction of the growth. */
const namedVolumeShare = 0.2;

type DiskUsage = Pick<Disk, "usedBytes" | "freeBytes">;

/** Forecasts how fast the disk is filling up, or returns null if it is not (decision 0086). */
export function nextForecast(
  previous: DiskForecast | null,
  history: readonly DiskSpan[],
  usage: DiskUsage,
): DiskForecast | null {
  if (previous && diskShareOf(usage.usedBytes, usage.freeBytes) >= fullShare) return previous;
  const forecasts = windows.flatMap(
    (window) => forecastForWindow(window, history, usage, previous !== null) ?? [],
  );
  const [first] = forecasts;
  if (first) {
    const volume = forecasts.find((forecast) => forecast.volume)?.volume ?? previous?.volume ?? "";
    return {
      ...first,
      volume,
      windowMs: Math.max(...forecasts.map((forecast) => forecast.windowMs)),
    };
  }
  if (previous === null) return null;
  // No window shows growth now. The previous forecast stands until the pause is long, or space was freed.
  const { bytesPerMs, windowMs, freeBytes } = previous;
  const ageMs = previous.ageMs + (history[0]?.lengthMs ?? 0);
  const hasPaused = ageMs > Math.max(2 * minute, Math.min(windowMs, day));
  const wasSpaceFreed = usage.freeBytes - freeBytes > bytesPerMs * windowMs;
  return hasPaused || wasSpaceFreed ? null : { ...previous, ageMs };
}

function forecastForWindow(
  [windowMs, count, horizonMs]: Window,
  history: readonly DiskSpan[],
  usage: DiskUsage,
  isActive: boolean,
): DiskForecast | undefined {
  const bucketMs = windowMs / count;
  const buckets = bucketSpans(history, count, bucketMs);
  const isDaily = bucketMs === day;
  // Taking each bucket's minimum ignores short-lived files.
  const levels = [...(isDaily ? [] : [usage.usedBytes]), ...buckets.map(lowestUsage)];
  const steps = levels.slice(1).map((older, at) => (levels[at] ?? 0) - older);
  steps.sort((a, b) => a - b);
  const median = steps[Math.floor((steps.length - 1) / 2)] ?? 0;
  if (!steps.every((step) => step > 0 && step >= steadiness * median)) return undefined;
  // The mean is more accurate, since spans do not align with buckets. Cap it so that one large step cannot skew it.
  const mean = steps.reduce((sum, step) => sum + step) / steps.length;
  const bytesPerMs = Math.min(mean, 1.2 * median) / bucketMs;
  // The next peak of a sawtooth must fit too.
  const [newest = []] = buckets;
  const peakBytes = isDaily
    ? Math.min(mergeSpans(newest).highBytes - usage.usedBytes, largestSpike(history))
    : 0;
  const projectedBytes = bytesPerMs * horizonMs * (isActive ? hysteresisFactor : 1);
  if (usage.freeBytes - peakBytes > projectedBytes) return undefined;
  const whole = mergeSpans(buckets.flat());
  if (whole.lengthMs < coverageMin * windowMs) return undefined;
  const { volume = "", bytes = 0 } = steadiestVolume(buckets) ?? {};
  const volumeShare = bytes / (bytesPerMs * bucketMs);
  // Short image pulls are recognized by the bytes that they added. On a node that is constantly pulling, that would
  // mask all other growth, so there only the short windows are discounted.
  const isConstantlyPulling = whole.busyMs > windowMs / 3;
  const grewMostlyDuringPulls = (whole.busyBytes ?? 0) > (mean * count) / 2;
  const suspectsPulls = isConstantlyPulling ? windowMs <= hour : grewMostlyDuringPulls;
  const isCausedByPulls = suspectsPulls && volumeShare < 0.5;
  if (!isActive && isCausedByPulls) return undefined;
  if (!isActive && !isDaily && isRecurringSpike(history, windowMs, usage)) return undefined;
  return {
    bytesPerMs,
    windowMs,
    freeBytes: usage.freeBytes,
    ageMs: 0,
    volume: volumeShare >= namedVolumeShare ? volume : "",
  };
}

/** Whether the current rise resembles an earlier spike, and the remainder of such a spike would fit on the disk. */
function isRecurringSpike(
  history: readonly DiskSpan[],
  windowMs: number,
  usage: DiskUsage,
): boolean {
  // The rise may have begun before the window, so look back further.
  const lookbackMs = Math.min(day, 6 * windowMs);
  const rise = usage.usedBytes - lowestUsage(bucketSpans(history, 1, lookbackMs).flat());
  const rest = spikeMargin * largestSpike(history) - rise;
  return rest > 0 && rest < usage.freeBytes;
}

/** The volume with the highest median growth. The median ignores a single large file being written or deleted. */
function steadiestVolume(
  buckets: readonly DiskSpan[][],
): { volume: string; bytes: number } | undefined {
  const growths = buckets.map((bucket) => new Map(Object.entries(mergeSpans(bucket).growth)));
  const medians = growths
    .flatMap((growth) => [...growth.keys()])
    .map((volume) => {
      const steps = growths.map((growth) => growth.get(volume) ?? 0).sort((a, b) => a - b);
      return { volume, bytes: steps[Math.floor(steps.length / 2)] ?? 0 };
    });
  return medians.sort((a, b) => b.bytes - a.bytes)[0];
}
