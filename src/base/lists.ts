/** Compares strings by code unit, so the order does not depend on the host's locale. */
export function byText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/**
 * The order of names in lists: without regard to case, and with "web.2" before "web.10". For names of objects, it is
 * that of a numeric `Intl.Collator`, which takes longer to load than most commands take to run.
 */
export function compareNames(a: string, b: string): number {
  return byText(sortKeyOf(a), sortKeyOf(b)) || byText(b, a);
}

// "_" comes before all other signs, and a number's length before its digits.
function sortKeyOf(name: string): string {
  return name
    .toLowerCase()
    .replaceAll("_", "!")
    .replace(/0*(\d+)/g, (_, digits: string) => `0${String.fromCharCode(digits.length)}${digits}`);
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
