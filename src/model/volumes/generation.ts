/** A copy, or what the cluster has recorded of it. Older nodes count no generations. */
interface Counted {
  readonly generation?: number;
}

/**
 * Whether a copy has gone back in time, as when its host was restored from a snapshot. A generation is on disk before
 * it is reported, so no crash has this effect.
 */
export function isOlder(copy: Counted, seen: Counted): boolean {
  return copy.generation !== undefined && copy.generation < (seen.generation ?? 0);
}
