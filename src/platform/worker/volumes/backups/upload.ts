import { failedFor } from "../../../../base/restic/failure.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import { dataEntry, dataTags } from "../../../../model/backups/backup-series.ts";
import { orderTag } from "../../../../model/backups/snapshot-tags.ts";
import {
  callOptionsOf,
  forgetWaitMs,
  type StagedMember,
  type Upload,
  type UploadedMember,
} from "./backup-job.ts";
import { uploadCompletionMarker } from "./completion-marker.ts";
import { measureCopy } from "./placeholders.ts";
import { FullBackupNeeded } from "./scratch.ts";

/**
 * Uploads the scratch copies, then a completion marker ("receipt") for each. Only marked snapshots count as backups.
 */
export async function uploadCopies(
  members: readonly StagedMember[],
  upload: Upload,
): Promise<(UploadedMember & { readonly markerId: string })[]> {
  const { job, restic } = upload;
  const uploaded: UploadedMember[] = [];
  for (const member of members) {
    const { placeholders, diskBytes } = await measureCopy(member.folder, job.signal);
    const { snapshotId, totalBytes, unmodifiedFiles } = await uploadData(member, upload);
    uploaded.push({ ...member, snapshotId, fileBytes: totalBytes, diskBytes });
    if (unmodifiedFiles === placeholders) continue;
    // restic read a placeholder and saved it as zeros. Even if this cleanup fails, an unmarked snapshot is never
    // restored.
    const ids = uploaded.map((saved) => saved.snapshotId);
    await restic
      .forget(job.access, ids, { signal: job.signal, lockWaitMs: forgetWaitMs })
      .catch(() => {});
    throw new FullBackupNeeded(
      `restic reused ${unmodifiedFiles} of ${placeholders} unchanged files`,
    );
  }
  const complete = [];
  for (const member of uploaded) {
    complete.push({ ...member, markerId: await uploadCompletionMarker(member, upload) });
  }
  return complete;
}

async function uploadData(
  { volume, folder, baseline }: StagedMember,
  { job, restic, pair, timeMs, earlier }: Upload,
): ReturnType<Restic["backup"]> {
  const request = {
    source: { folder, entries: [dataEntry] },
    tags: [...dataTags(volume.id, pair), orderTag(earlier, volume.id, timeMs)],
    timeMs,
    parentId: baseline?.snapshotId,
    onProgress: (done: number, total: number) => job.onProgress("BACKUP_UPLOADING", done, total),
  };
  try {
    return await restic.backup(job.access, request, callOptionsOf(job));
  } catch (cause) {
    const mayBeCausedByParent =
      baseline && failedFor(cause, "no-snapshot", "damaged", "incomplete", "unknown");
    if (!mayBeCausedByParent) throw cause;
    throw new FullBackupNeeded(String(cause), { cause });
  }
}
