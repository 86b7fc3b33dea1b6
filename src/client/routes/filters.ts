/** The values that a list accepts, by the name of the filter. */
export type Filters = Readonly<Record<string, readonly string[]>>;

/** Encodes the `filters` of a list request as the API's JSON. Undefined if there are none. */
export function encodeFilters(filters: Filters): string | undefined {
  const entries = Object.entries(filters).map(([key, values]) => [
    key,
    Object.fromEntries(values.map((value) => [value, true])),
  ]);
  return entries.length === 0 ? undefined : JSON.stringify(Object.fromEntries(entries));
}
