/** Formats nanoseconds like Go, and so `docker stack config`: 90e9 is "1m30s". */
export function formatDuration(nanos: number): string {
  if (nanos === 0) return "0s";
  for (const [unit, size] of [
    ["ns", 1],
    ["µs", 1e3],
    ["ms", 1e6],
  ] as const) {
    if (nanos < size * 1000) return `${nanos / size}${unit}`;
  }
  const hours = Math.floor(nanos / 3600e9);
  const minutes = Math.floor((nanos % 3600e9) / 60e9);
  const seconds = `${(nanos % 60e9) / 1e9}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

export function durationText(nanos: number | undefined): string | undefined {
  return nanos === 0 ? "0s" : inLargestUnit(nanos, { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, ns: 1 });
}

export function sizeText(bytes: number | undefined): string | undefined {
  return inLargestUnit(bytes, { G: 2 ** 30, M: 2 ** 20, K: 2 ** 10, "": 1 });
}

/** Uses the first unit that needs no rounding. */
function inLargestUnit(
  value: number | undefined,
  units: Readonly<Record<string, number>>,
): string | undefined {
  if (value === undefined) return undefined;
  const [unit, size] = Object.entries(units).find(([, each]) => value % each === 0) ?? ["", 1];
  return `${value / size}${unit}`;
}
