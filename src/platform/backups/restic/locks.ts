/** A lock in the repository. A running restic replaces its lock with a new one every 5 minutes. */
export interface Lock {
  /** Our wall clock minus the lock's timestamp, so subject to clock skew. NaN if the lock cannot be read. */
  readonly ageMs: number;
  /** The time since this process first saw the lock, on its monotonic clock. */
  readonly watchedMs: number;
  /** Whether the lock was left behind by a killed command on this node. */
  readonly isOwn: boolean;
}

/** `restic unlock` removes the locks whose age is above this. */
export const lockExpiryMs = 30 * 60_000;
/** The renewal interval plus a margin. */
const renewedWithinMs = 7 * 60_000;

/**
 * Decides how to remove stale locks. Plain `restic unlock` compares the clocks of two hosts. With clock skew it may
 * remove a running backup's lock, letting a prune delete that backup's data, or never remove a stale lock.
 *
 * "unsafe" means that a lock looks expired, but has not been watched long enough to rule out a renewal.
 */
export function chooseUnlockMode(locks: readonly Lock[]): "unsafe" | "nothing" | "expired" | "all" {
  const expired = locks.filter(({ ageMs }) => ageMs > lockExpiryMs);
  if (expired.some(({ isOwn, watchedMs }) => !isOwn && watchedMs < renewedWithinMs))
    return "unsafe";
  if (expired.length > 0) return "expired";
  // No lock looks expired by its timestamp. Locks that we have watched for the whole expiry time are stale anyway.
  const areAllStale = locks.length > 0 && locks.every(({ watchedMs }) => watchedMs > lockExpiryMs);
  return areAllStale ? "all" : "nothing";
}

/** Reads the output of `restic cat lock`. */
export function parseLock(json: string): { timeMs: number; hostname: string } {
  const field = (name: string) => new RegExp(`"${name}":\\s*"([^"]*)"`).exec(json)?.[1] ?? "";
  return { timeMs: Date.parse(field("time")), hostname: field("hostname") };
}
