/** No group is empty, which TypeScript's own declaration does not say. */
interface MapConstructor {
  groupBy<Key, T>(
    items: Iterable<T>,
    keyOf: (item: T, index: number) => Key,
  ): Map<Key, [T, ...T[]]>;
}
