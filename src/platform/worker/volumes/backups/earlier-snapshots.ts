import type { Snapshot } from "../../../../base/restic/output.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import { seriesTags } from "../../../../model/backups/backup-series.ts";
import type { BackupJob } from "./backup-job.ts";

/**
 * Lists at least the last backup of each volume in the job, which carries the volume's highest sequence number and all
 * its retention holds. `latestIds` are the snapshots of those backups, or empty unless all of them are known.
 */
export async function listEarlierSnapshots(
  { access, signal }: BackupJob,
  latestIds: readonly string[],
  restic: Restic,
): Promise<Snapshot[]> {
  if (latestIds.length > 0) {
    const found = await restic.snapshots(access, [], { signal }, latestIds);
    if (found.length === latestIds.length) return found;
  }
  const allVolumes = "";
  return await restic.snapshots(access, seriesTags(allVolumes), { signal });
}
