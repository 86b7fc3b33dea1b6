/** Compares strings by code unit, so the order does not depend on the host's locale. */
export function byText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** Deduplicates by key. The last item with a key wins, at the position of the first. */
export function lastOfEach<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

/** Formats an abbreviated list, such as "a, b, c and 2 more". */
export function fewNames(names: readonly string[], namedMax = 3): string {
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : "";
  return `${names.slice(0, namedMax).join(", ")}${more}`;
}
