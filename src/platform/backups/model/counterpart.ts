/**
 * Derives the restore target for `companion`, a volume backed up together with `source`, by analogy: if shop_data is
 * restored into staging_data, then shop_wal goes into staging_wal. Undefined if the names follow no such pattern.
 */
export function counterpartOf(
  companion: string,
  source: string,
  target: string,
): string | undefined {
  if (source === target) return companion;
  // The longest suffix that source and target share and that starts at a separator: "_data".
  const suffixStart = [...source].findIndex(
    (character, index) => "_-.".includes(character) && target.endsWith(source.slice(index)),
  );
  if (suffixStart < 0) return undefined;
  const sourcePrefix = source.slice(0, suffixStart + 1); // "shop_"
  if (!companion.startsWith(sourcePrefix)) return undefined;
  const suffixLength = source.length - suffixStart;
  return target.slice(0, -suffixLength) + companion.slice(suffixStart);
}
