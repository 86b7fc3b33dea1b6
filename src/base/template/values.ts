import { floatText } from "./floats.ts";

/** Whether a value counts as true in a template: it is not false, 0, empty or nil. */
export function isTrue(value: unknown): boolean {
  if (value === undefined || value === null || value === false || value === 0) return false;
  if (typeof value === "string" || Array.isArray(value)) return value.length > 0;
  return typeof value !== "object" || Object.keys(value).length > 0;
}

/** Formats a value as Go's templates do: `[a b]`, `map[k:v]`, `<nil>`, or `<no value>` for undefined. */
export function goText(value: unknown): string {
  if (value === undefined) return "<no value>";
  if (value === null) return "<nil>";
  if (Array.isArray(value)) return `[${value.map(goText).join(" ")}]`;
  if (typeof value === "object") {
    const entries = sortedEntries(value).map(([key, item]) => `${key}:${goText(item)}`);
    return `map[${entries.join(" ")}]`;
  }
  if (typeof value !== "number" || isWhole(value)) return String(value);
  return (value < 0 ? "-" : "") + floatText(Math.abs(value), "g", undefined);
}

/** The number of items at all depths of a value, and the length of its texts. */
export function sizeOf(value: unknown): { items: number; characters: number } {
  const size = { items: 0, characters: 0 };
  const add = (part: unknown): void => {
    if (typeof part === "string") size.characters += part.length;
    if (typeof part !== "object" || part === null) return;
    const items: unknown[] = Array.isArray(part) ? part : Object.entries(part).flat();
    size.items += items.length;
    for (const item of items) add(item);
  };
  add(value);
  return size;
}

/** Whether a value is a whole number that fits Go's 64 bits. */
export function isWhole(value: unknown): boolean {
  return Number.isInteger(value) && Math.abs(Number(value)) <= 2 ** 64;
}

/** The entries of a map in Go's order. */
export function sortedEntries(map: object): [string, unknown][] {
  return Object.entries(map).sort(([a], [b]) => compareTexts(a, b));
}

/** Orders texts by their bytes, as Go does. */
export function compareTexts(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** The type of a value in Go. */
export function typeName(value: unknown): string {
  if (value === undefined || value === null) return "<nil>";
  if (typeof value === "number") return isWhole(value) ? "int" : "float64";
  if (typeof value !== "object") return typeof value === "boolean" ? "bool" : "string";
  const isTexts = Object.values(value).every((item) => typeof item === "string");
  return (Array.isArray(value) ? "[]" : "map[string]") + (isTexts ? "string" : "interface {}");
}
