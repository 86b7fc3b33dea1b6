import { seriesOf } from "../model/backup-series.ts";
import { hasUnknownPredecessor, unreadablePlaceholder } from "../model/holds.ts";
import type { Snapshot } from "../restic/output.ts";
import type { Restic } from "../restic/restic.ts";
import { listSnapshots } from "../restic/snapshot-cache.ts";
import type { BackupJob } from "./backup-job.ts";

/**
 * Lists at least the last backup of each volume in the job, which carries the volume's highest sequence number and all
 * its retention holds. `latestIds` are the snapshots of those backups, or empty unless all of them are known.
 * Unreadable snapshots do not stop a backup: the list then has a placeholder for them.
 */
export async function listEarlierSnapshots(
  { access, signal }: BackupJob,
  latestIds: readonly string[],
  restic: Restic,
): Promise<Snapshot[]> {
  if (latestIds.length > 0) {
    const found = await restic.snapshots(access, [], { signal }, latestIds);
    if (found.length === latestIds.length && !found.some(hasUnknownPredecessor)) return found;
  }
  const { readable, unreadableIds } = await listSnapshots(restic, access, { signal });
  const allVolumes = "";
  const earlier = seriesOf(readable, allVolumes);
  return unreadableIds.length === 0 ? earlier : [unreadablePlaceholder(access.host), ...earlier];
}
