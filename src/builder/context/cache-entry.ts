/** A part of the build cache that can be removed alone: the result of a step, a cache mount or a context. */
export interface CacheEntry {
  readonly bytes: number;
  readonly createdMs: number;
  readonly usedMs: number;
  readonly isInUse: boolean;
  /** Does nothing if a build has begun to use it meanwhile. */
  remove(): Promise<void>;
}
