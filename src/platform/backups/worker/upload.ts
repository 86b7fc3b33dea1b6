import { dataEntry, dataTags } from "../model/backup-series.ts";
import { orderTag } from "../model/snapshot-tags.ts";
import type { BackupRequest } from "../restic/backup-command.ts";
import { failedFor } from "../restic/failure.ts";
import type { Restic } from "../restic/restic.ts";
import type { CallOptions } from "../restic/runner.ts";
import {
  callOptionsOf,
  forgetWaitMs,
  type Marker,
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
  measure = measureCopy,
): Promise<(UploadedMember & Marker)[]> {
  const { job, restic } = upload;
  const uploaded: UploadedMember[] = [];
  for (const member of members) {
    const { placeholders, diskBytes } = await measure(member.folder, job.signal);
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
    complete.push({ ...member, ...(await uploadCompletionMarker(member, upload)) });
  }
  return complete;
}

function uploadData(
  { volume, folder, baseline }: StagedMember,
  upload: Upload,
): ReturnType<Restic["backup"]> {
  const { job, pair, timeMs, earlier } = upload;
  const request = {
    tags: [...dataTags(volume.id, pair), orderTag(earlier, volume.id, timeMs)],
    timeMs,
    parentId: baseline?.parentId,
    onProgress: (done: number, total: number) => job.onProgress("BACKUP_UPLOADING", done, total),
  };
  return saveFolder(folder, request, upload, callOptionsOf(job));
}

/** Makes a snapshot of the data in a scratch folder. Throws FullBackupNeeded if its parent may be why that failed. */
export async function saveFolder(
  folder: string,
  request: Omit<BackupRequest, "source">,
  { job, restic }: Pick<Upload, "job" | "restic">,
  call: CallOptions,
): ReturnType<Restic["backup"]> {
  const source = { folder, entries: [dataEntry] };
  try {
    return await restic.backup(job.access, { ...request, source }, call);
  } catch (cause) {
    const mayBeCausedByParent =
      request.parentId && failedFor(cause, "no-snapshot", "damaged", "incomplete", "unknown");
    if (!mayBeCausedByParent) throw cause;
    throw new FullBackupNeeded(String(cause), { cause });
  }
}
