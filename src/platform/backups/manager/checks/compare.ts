import type { VolumeBackups } from "../../../../gen/skep/VolumeBackups.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { VolumeBackup } from "../../model/backup-series.ts";

/** Corrects a volume's backup state against the repository's listing (oldest first). Returns `backups` if unchanged. */
export function reconcileWithListing(
  backups: VolumeBackups,
  listed: readonly Pick<VolumeBackup, "id" | "timeMs">[],
): VolumeBackups {
  const { result, lastAt } = backups;
  if (result === null) return backups;
  if (listed.some(({ id }) => id.startsWith(result.snapshotId))) {
    return lastAt === null ? { ...withoutBackoff(backups), lastAt: result.at } : backups;
  }
  const { restorePoint: _restorePoint, ...lost } = backups;
  const last = listed.at(-1);
  if (last === undefined) return { ...withBackupDue(lost), lastAt: null, result: null };
  const at = toTimestamp(last.timeMs);
  // In a restored cluster, the recorded backup may just have been superseded by a newer one, which is no loss.
  const rest = last.timeMs > timestampMs(result.at) ? lost : withBackupDue(lost);
  return { ...rest, lastAt: at, result: { snapshotId: last.id, at, pauseMs: 0, warning: "" } };
}

/** For a repository that a user has replaced: hides the last backup, but keeps `result` so that it can be found again. */
export function withoutLast(backups: VolumeBackups): VolumeBackups {
  return backups.lastAt === null ? backups : { ...backups, lastAt: null };
}

/** Makes a backup due immediately, with or without a schedule. A backup that is already running does not count. */
export function withBackupDue(backups: VolumeBackups): VolumeBackups {
  return { ...backups, failures: 0, missing: { runId: backups.run?.id ?? "" } };
}

/** Clears the backoff, so that a failed backup is retried immediately. */
export function withoutBackoff(backups: VolumeBackups): VolumeBackups {
  return backups.failedAt === null ? backups : { ...backups, failedAt: null };
}
