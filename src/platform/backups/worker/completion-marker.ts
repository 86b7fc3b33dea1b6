import { createReadStream } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { runCommand } from "../../../base/command.ts";
import { limitTags } from "../../../model/backups/restore-limits.ts";
import { saveManifest } from "../../storage/worker/manifest/manifest-thread.ts";
import { dataEntry, manifestTag, receiptFile, receiptTags } from "../model/backup-series.ts";
import { holdTags } from "../model/holds.ts";
import { orderTag } from "../model/snapshot-tags.ts";
import { callOptionsOf, type Marker, type Upload, type UploadedMember } from "./backup-job.ts";
import { foldersIn, treeTimeoutMs } from "./scratch.ts";

/** Uploads the snapshot that marks a member's data as complete and holds its manifest. */
export async function uploadCompletionMarker(
  { volume: { id }, command, folder, fileBytes, diskBytes }: UploadedMember,
  { job, restic, pair, timeMs, earlier }: Upload,
): Promise<Marker> {
  const { dataId = "", stack = "", confirmedMs = 0, receipt } = command();
  const companions = job.members.flatMap(({ volume }) => (volume.id === id ? [] : volume.id));
  const sizeBytes = await apparentSize(join(folder, dataEntry));
  const ownSnapshots = earlier.filter(({ host }) => host === job.access.host);
  const manifest = join(foldersIn(folder).workFolder, "manifest");
  const limits = await saveManifest(join(folder, dataEntry), manifest, job.signal);
  const tags = [
    ...receiptTags(id, pair, { sizeBytes, diskBytes, companions, hostname: hostname(), stack }),
    ...(receipt?.tags ?? []),
    manifestTag,
    ...limitTags(limits),
    orderTag(earlier, id, timeMs),
    ...holdTags(ownSnapshots, { volumeId: id, timeMs, dataId, fileBytes }, confirmedMs),
  ];
  const content = () => createReadStream(manifest);
  const request = { source: { file: receiptFile, content }, tags, timeMs };
  const { snapshotId } = await restic.backup(job.access, request, callOptionsOf(job));
  return { markerId: snapshotId, limits };
}

async function apparentSize(folder: string): Promise<number> {
  const { stdout } = await runCommand("du", ["-sb", "--", folder], { timeoutMs: treeTimeoutMs });
  return Number.parseInt(stdout, 10);
}
