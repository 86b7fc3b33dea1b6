/** A lock in the repository. A running restic replaces its lock with a new one every 5 minutes. */
export interface Lock {
  /** By this host's clock and that of the lock's host. NaN if the lock cannot be read. */
  readonly ageMs: number;
  /** For how long this process has known the lock, by its monotonic clock. */
  readonly watchedMs: number;
  /** A killed command of this node has left it. */
  readonly isOwn: boolean;
}

/** `restic unlock` removes the locks whose age is above this. */
export const lockExpiryMs = 30 * 60_000;
const renewedWithinMs = 7 * 60_000;

/**
 * Pure: how to remove dead locks. Plain `unlock` compares two clocks. If one is wrong, it removes the lock of a running
 * backup, whose data a prune then deletes, or it never removes a dead one.
 */
export function nextUnlock(locks: readonly Lock[]): "unsafe" | "nothing" | "expired" | "all" {
  const expired = locks.filter(({ ageMs }) => ageMs > lockExpiryMs);
  if (expired.some(({ isOwn, watchedMs }) => !isOwn && watchedMs < renewedWithinMs))
    return "unsafe";
  if (expired.length > 0) return "expired";
  const areDead = locks.length > 0 && locks.every(({ watchedMs }) => watchedMs > lockExpiryMs);
  return areDead ? "all" : "nothing";
}

/** Pure: reads the output of `restic cat lock`. */
export function parseLock(json: string): { timeMs: number; hostname: string } {
  const field = (name: string) => new RegExp(`"${name}":\\s*"([^"]*)"`).exec(json)?.[1] ?? "";
  return { timeMs: Date.parse(field("time")), hostname: field("hostname") };
}
