import { privilegeLabels } from "../../api/syntax/privileges/privilege-labels.ts";
import { imageLabel, stackLabel } from "../names.ts";

/** The fields that are neither undefined nor empty; undefined if there are none. */
export function compact(fields: Readonly<Record<string, unknown>>): object | undefined {
  const kept = Object.entries(fields).filter(([, value]) =>
    typeof value === "object"
      ? Object.keys(value ?? {}).length > 0
      : value !== undefined && value !== "",
  );
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** The value, or undefined if it is the default. */
export function unless<T>(usual: T, value: T | undefined): T | undefined {
  return value === usual ? undefined : value;
}

/** The labels without those that every deployment adds, and those that stand for other keys. */
export function ownLabels(labels: Readonly<Record<string, string>> = {}): object {
  const generated = [stackLabel, imageLabel, ...Object.values(privilegeLabels)];
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !generated.includes(key)));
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
