/** Further names are only counted. */
const namedMax = 3;

/** Such as "a, b, c and 2 more". */
export function fewNames(names: readonly string[]): string {
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : "";
  return `${names.slice(0, namedMax).join(", ")}${more}`;
}
