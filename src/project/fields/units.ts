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
