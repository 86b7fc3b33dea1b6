import { escapeControl } from "../../client/text/escape-control.ts";

/** A name with its value, or with nested entries. */
export type SummaryEntry = readonly [
  name: string,
  value: string | number | boolean | undefined | readonly SummaryEntry[],
];

/**
 * Formats names and values as aligned text, with one blank of indentation for each level.
 * Entries without a value are omitted.
 */
export function formatSummary(entries: readonly SummaryEntry[], depth = 0): string {
  const indent = " ".repeat(depth);
  const escaped = entries.map(([name, value]) => [escapeControl(name), value] as const);
  const plain = escaped.filter(([, value]) => typeof value !== "object" && hasText(value));
  const width = Math.max(0, ...plain.map(([name]) => name.length)) + ": ".length;
  const lines: string[] = [];
  for (const [name, value] of escaped) {
    if (typeof value === "object") {
      const nested = formatSummary(value, depth + 1);
      if (nested !== "") lines.push(`${indent}${name}:\n${nested}`);
    } else if (hasText(value)) {
      const label = `${name}:`.padEnd(width);
      lines.push(`${indent}${label}${escapeControl(String(value))}`);
    }
  }
  return lines.join("\n");
}

/** Labels as entries, sorted by name. */
export function labelLines(labels: Readonly<Record<string, string>> = {}): SummaryEntry[] {
  return Object.entries(labels)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => [name, value === "" ? "(empty)" : value]);
}

function hasText(value: string | number | boolean | undefined): boolean {
  return value !== undefined && value !== "";
}
