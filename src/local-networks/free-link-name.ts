const lettersCount = 6;

/**
 * Pure: a free link name made of the prefix (9 characters) and the first six successive digits of the id that give one.
 */
export function freeLinkName(prefix: string, id: string, taken: ReadonlySet<string>): string {
  for (let start = 0; start + lettersCount < id.length; start += 1) {
    const name = prefix + id.slice(start, start + lettersCount);
    if (!taken.has(name)) return name;
  }
  return prefix + id.slice(-lettersCount);
}
