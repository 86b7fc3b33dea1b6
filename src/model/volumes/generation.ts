/**
 * A volume copy, or the cluster's record of it. The generation is a counter that increases as the data changes. A stored
 * record may have none.
 */
interface HasGeneration {
  readonly generation?: number;
}

/**
 * Whether a copy has regressed, as when its host is restored from a snapshot. A crash cannot cause this, because a
 * generation is persisted before it is reported.
 */
export function hasOlderGeneration(copy: HasGeneration, seen: HasGeneration): boolean {
  return copy.generation !== undefined && copy.generation < (seen.generation ?? 0);
}
