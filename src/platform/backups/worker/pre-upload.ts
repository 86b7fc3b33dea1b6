import { mkdir, rename } from "node:fs/promises";
import { join } from "node:path";
import { listScript } from "../../storage/worker/rsync/listing.ts";
import { runScript } from "../../storage/worker/rsync/run-script.ts";
import { printSuspects, printTwins } from "../../storage/worker/rsync/swapped-folders.ts";
import { dataEntry } from "../model/backup-series.ts";
import { stagingTag } from "../model/snapshot-tags.ts";
import type { BackupRequest } from "../restic/backup-command.ts";
import type { StagedMember, Upload } from "./backup-job.ts";
import { eraseBaseline } from "./baseline.ts";
import type { Baselines } from "./baselines.ts";
import { confirmedFile, createPlaceholders } from "./placeholders.ts";
import { FullBackupNeeded, foldersIn, removeScratch, runInCopy, treeTimeoutMs } from "./scratch.ts";
import { surveyFile } from "./survey.ts";
import { saveFolder } from "./upload.ts";

// A pre-upload sends a volume's changed files to the repository straight from the live volume, so that they need no
// space in the scratch copy. The result is a new baseline. It takes up to three staging snapshots, because restic
// recognizes an unchanged file by its inode, and a placeholder's inode is not the live file's:
//
// 1. The old placeholders that are still valid. As a parent, it is safe to compare by size and mtime alone.
// 2. The live volume. Only files whose records were the same before and after it count as saved.
// 3. New placeholders for those files, which take their content from the second snapshot.

/**
 * Removes each file of the copy that has no record in `valid`, and prints how many remain. Their records "SIZE PATH"
 * are left in `sizes`, ordered by path.
 */
const keepValidFiles = `
sed -zEn 's/^([0-9]+)[+][^ =]*=[^ ]* /\\1 /p' valid | sort -z -S 8M -t ' ' -k 2 -o sizes
cut -z -d ' ' -f 2- sizes > paths
find /data -type f -printf './%P\\0' | sort -z -S 8M | comm -z -23 - paths | (cd /data; xargs -0r rm)
find /data -type f -printf '%i ./%P\\0' | sort -z -S 8M -t ' ' -k 2 -o files
tr -cd '\\0' < files | wc -c
`;

const pruneScript = `
cd /work
comm -z -12 ${confirmedFile} ${surveyFile} > valid
${keepValidFiles}
`;

// Runs in the live volume. Copies the tree without content, and lists the volume again afterwards.
const copyTreeScript = `
timeout ${treeTimeoutMs / 1000} cp --archive --attributes-only -T /data /work/tree 2> /dev/null || :
mkdir -p /work/tree
{ ${listScript} } > /work/after
`;

// Gives each remaining file the size from its record.
const chooseUnchangedScript = `
cd /work
sort -z -S 8M -o after after
sed -z '/^[^ ]*:recent /d' ${surveyFile} > settled
comm -z -23 after settled > changed
${printTwins(surveyFile)} > twins
${printSuspects("twins", "changed")} > suspects
comm -z -12 after settled | comm -z -23 - suspects > valid
rm settled changed twins suspects
${keepValidFiles}
cut -z -d ' ' -f 2- files | cmp -s - paths || { echo 'folders were moved while it was read' >&2; exit 1; }
cut -z -d ' ' -f 1 files | paste -z -d ' ' - sizes > chosen
mv valid ${confirmedFile}
rm -rf pins
mkdir pins
`;

export interface PreUpload extends Pick<Upload, "job" | "restic"> {
  readonly baselines: Baselines;
  /** Receives the id of each staging snapshot. */
  readonly onSnapshot: (id: string) => void;
}

/** Uploads what the member's last survey has found changed, and returns the member with its new baseline. */
export async function preUpload(member: StagedMember, context: PreUpload): Promise<StagedMember> {
  const { dataPath, folder, baseline } = member;
  const { job, baselines } = context;
  const { signal } = job;
  const { to, workFolder } = foldersIn(folder);
  let parentId = baseline?.parentId;
  if (parentId !== undefined) {
    const count = Number(await runInCopy(folder, pruneScript, signal));
    parentId = await savePlaceholders(member, count, { parentId }, context);
  }
  const mountFolder = join(folder, "live");
  await mkdir(join(mountFolder, dataEntry), { recursive: true });
  const onProgress = (done: number, total: number) => job.onProgress("BACKUP_COPYING", done, total);
  const live = { liveFolder: dataPath, ignoresInodes: true, parentId, onProgress };
  parentId = (await save({ ...member, folder: mountFolder }, live, context)).snapshotId;

  await eraseBaseline(folder);
  await removeScratch(to);
  const script = { script: copyTreeScript, args: ["live"], signal };
  await runScript({ folder: dataPath, access: "ro", workFolder, ...script });
  await rename(join(workFolder, "tree"), to);
  const count = Number(await runInCopy(folder, chooseUnchangedScript, signal));
  await createPlaceholders(folder, signal);
  parentId = await savePlaceholders(member, count, { parentId, ignoresInodes: true }, context);
  return { ...member, baseline: await baselines.advance(member, parentId) };
}

async function savePlaceholders(
  member: StagedMember,
  count: number,
  parent: Pick<BackupRequest, "parentId" | "ignoresInodes">,
  context: PreUpload,
): Promise<string> {
  const { snapshotId, unmodifiedFiles } = await save(member, parent, context);
  if (unmodifiedFiles === count) return snapshotId;
  throw new FullBackupNeeded(`restic reused ${unmodifiedFiles} of ${count} unchanged files`);
}

async function save(
  { volume, folder }: StagedMember,
  options: Omit<BackupRequest, "source" | "tags">,
  { job, restic, onSnapshot }: PreUpload,
): ReturnType<typeof saveFolder> {
  const request = { ...options, tags: [stagingTag, `volume=${volume.id}`] };
  // A lock is not reported as the phase, since the leader would conclude that the volume is no longer read.
  const result = await saveFolder(folder, request, { job, restic }, { signal: job.signal });
  onSnapshot(result.snapshotId);
  return result;
}
