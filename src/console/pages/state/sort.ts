/** Orders "node2" before "node10". */
const { compare } = new Intl.Collator("en", { numeric: true });

export function sortedByName<T>(objects: Iterable<T>, nameOf: (object: T) => string): T[] {
  return [...objects].sort((a, b) => compare(nameOf(a), nameOf(b)));
}
