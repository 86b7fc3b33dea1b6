import { errorMessage } from "../../../base/errors.ts";
import { parseRetention } from "../../../model/backups/retention.ts";
import { expiredSnapshotIds } from "../model/expiry.ts";
import { requireComplete } from "../restic/listing.ts";
import type { Restic } from "../restic/restic.ts";
import type { SnapshotCache } from "../restic/snapshot-cache.ts";
import { type BackupJob, type BackupMember, forgetWaitMs } from "./backup-job.ts";

/** Applies the retention policy after the backup `snapshotId`. Returns a warning, or "". */
export async function expire(
  { access, signal, onProgress, confirmSession }: BackupJob,
  { command, snapshotId }: BackupMember & { readonly snapshotId: string },
  { restic, snapshotCache }: { readonly restic: Restic; readonly snapshotCache: SnapshotCache },
): Promise<string> {
  const retention = parseRetention(command().keep);
  if (retention === undefined) return "";
  onProgress("BACKUP_EXPIRING");
  try {
    const snapshots = requireComplete(await snapshotCache.list(restic, access, { signal }));
    // A node that is cut off cannot know whether one of these backups is being restored, or is of newer data.
    await confirmSession();
    // Read the command again: the leader may have withdrawn the retention policy (`keep`) during the listing.
    const { keep, confirmedMs = 0 } = command();
    const rules = { host: access.host, snapshotId, retention, confirmedMs };
    const ids = keep === "" ? [] : expiredSnapshotIds(snapshots, rules);
    await restic.forget(access, ids, { signal, lockWaitMs: forgetWaitMs });
    return "";
  } catch (error) {
    return `old backups are removed later: ${errorMessage(error)}`;
  }
}
