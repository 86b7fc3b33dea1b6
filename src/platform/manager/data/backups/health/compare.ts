import type { VolumeBackups } from "../../../../../gen/skep/VolumeBackups.ts";
import type { VolumeBackup } from "../../../../../model/backups/backup-series.ts";
import { timestampMs, toTimestamp } from "../../../../../model/time.ts";

/** Pure: a volume's state, given its backups in the repository, oldest first. It is the same object if it is right. */
export function reconcileWithListing(
  backups: VolumeBackups,
  listed: readonly Pick<VolumeBackup, "id" | "timeMs">[],
): VolumeBackups {
  const { result, lastAt } = backups;
  if (result === null) return backups;
  if (listed.some(({ id }) => id.startsWith(result.snapshotId))) {
    return lastAt === null ? { ...withoutBackoff(backups), lastAt: result.at } : backups;
  }
  const last = listed.at(-1);
  if (last === undefined) return { ...withBackupDue(backups), lastAt: null, result: null };
  const at = toTimestamp(last.timeMs);
  // In a restored swarm, the backup that the store remembers may have given way to a later one.
  const rest = last.timeMs > timestampMs(result.at) ? backups : withBackupDue(backups);
  return { ...rest, lastAt: at, result: { snapshotId: last.id, at, pauseMs: 0, warning: "" } };
}

/** Pure: the state while the repository is gone. It shows no backup, and remembers which one to look for. */
export function withoutLast(backups: VolumeBackups): VolumeBackups {
  return backups.lastAt === null ? backups : { ...backups, lastAt: null };
}

/** Pure: the state in which a backup is due at once, with or without a schedule. One that runs does not count. */
export function withBackupDue(backups: VolumeBackups): VolumeBackups {
  return { ...backups, failures: 0, missing: { runId: backups.run?.id ?? "" } };
}

/** Pure: the state in which a failed backup does not wait for its next attempt. */
export function withoutBackoff(backups: VolumeBackups): VolumeBackups {
  return backups.failedAt === null ? backups : { ...backups, failedAt: null };
}
