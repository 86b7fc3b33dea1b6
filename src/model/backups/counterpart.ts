/**
 * Pure: the volume that gets the backup of `companion` when that of `source` is restored into `target`. With shop_data
 * and staging_data, shop_wal goes into staging_wal. Undefined if the names show no such rule.
 */
export function counterpartOf(
  companion: string,
  source: string,
  target: string,
): string | undefined {
  if (source === target) return companion;
  const at = [...source].findIndex(
    (character, index) => "_-.".includes(character) && target.endsWith(source.slice(index)),
  );
  if (at < 0 || !companion.startsWith(source.slice(0, at + 1))) return undefined;
  return target.slice(0, at - source.length) + companion.slice(at);
}
