import { createReadStream, createWriteStream } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { renameDurably } from "../../../base/atomic-file.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import { tryCommand } from "../../../base/command.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../../../base/errors.ts";
import { removeXattr } from "../../../base/kernel/xattrs.ts";
import { formatBytes } from "../../../base/size.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";
import { diskUsage } from "../../../worker/volumes/copies/copy-sizes.ts";
import { defaultAcl, xfsAclAliases } from "../../storage/worker/manifest/attributes.ts";
import { compareManifests } from "../../storage/worker/manifest/compare-manifests.ts";
import { manifestOf, removeAclAliases } from "../../storage/worker/manifest/manifest-thread.ts";
import { repairFromManifest } from "../../storage/worker/manifest/repair.ts";
import { usableBytesOf } from "../../storage/worker/rsync/free-space.ts";
import {
  backupsAmong,
  chooseBackup,
  dataEntry,
  receiptFile,
  seriesOf,
  type VolumeBackup,
} from "../model/backup-series.ts";
import { isUnavailable } from "../restic/failure.ts";
import { incompleteListingError } from "../restic/listing.ts";
import type { Restic } from "../restic/restic.ts";
import { listSnapshots } from "../restic/snapshot-cache.ts";

const measureEveryMs = 2_000;
/** Leaves room for the advice in a failure message. */
const quoteLengthMax = 250;
const digTimeoutMs = 3_600_000;
/** Holes are not punched in smaller files. */
const holeBytesMin = 1024 * 1024;

// Punching holes changes the mtime, which the script restores, and drops file capabilities, so executables are skipped.
const digScript = `for file; do
  time=$(stat -c %y "$file") && fallocate --dig-holes "$file"; touch -m -d "$time" "$file"
done`;

export interface SnapshotRequest {
  readonly command: VolumeOrder;
  readonly snapshotId: string;
  /** The destination for the volume's data. Must exist and be empty. */
  readonly folder: string;
  /** An empty folder on the same disk, which is removed afterwards. */
  readonly workFolder: string;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
  /** Aborted when the restore is cancelled, or the disk is nearly full. */
  readonly signal: AbortSignal;
}

export interface RestoreDeps {
  readonly restic: Restic;
  readonly clock: Clock;
}

export interface RestoredBackup extends VolumeBackup {
  /** Says which metadata the restored files lack, or why that is unknown. The caller decides whether to use them. */
  readonly loss: string | undefined;
}

/**
 * Restores a snapshot into `folder`, without fsync. restic verifies the content of each file, and the metadata is
 * completed from the backup's manifest and compared with it.
 */
export async function restoreSnapshot(
  request: SnapshotRequest,
  { restic, clock }: RestoreDeps,
): Promise<RestoredBackup> {
  const { command, snapshotId, folder, workFolder, signal } = request;
  const access = command.repository;
  if (!access) throw failedPrecondition("the repository is no longer set");
  // List the snapshots of all volumes, since the backup may be from a different one.
  const listing = await listSnapshots(restic, access, { signal });
  const backups = backupsAmong(seriesOf(listing.readable, ""), access);
  if (listing.unreadableIds.length > 0 && !backups.some(({ id }) => id.startsWith(snapshotId)))
    throw incompleteListingError(listing);
  const backup = chooseBackup(command.id, backups, { id: snapshotId });
  const writesZeros = !(await restic.supportsSparseRestore(access, { signal }));
  const neededBytes = writesZeros ? Math.max(backup.sizeBytes, backup.diskBytes) : backup.diskBytes;
  const hasHoles = neededBytes > backup.diskBytes + holeBytesMin;
  const freeBytes = Math.max(0, usableBytesOf(await statfs(workFolder)));
  if (neededBytes > freeBytes) {
    const why = hasHoles ? ", because restic 0.14 fills the holes of sparse files" : "";
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `the restore needs ${formatBytes(neededBytes)}${why}, but only ${formatBytes(freeBytes)} are free: make room, or choose another node`,
    );
  }
  const restored = join(workFolder, dataEntry);
  const ended = new AbortController();
  showProgress(request, neededBytes, clock, AbortSignal.any([signal, ended.signal])).catch(
    () => {},
  );
  // Otherwise every restored file would inherit the default ACL of the node's volumes folder.
  removeXattr(workFolder, defaultAcl);
  let resticLoss: string | undefined;
  const onMetadataError = (text: string) => {
    resticLoss = `restic cannot restore all metadata: ${text.replace(`${restored}/`, "").slice(-quoteLengthMax)}`;
  };
  // From 0.17 on, restic removes the attributes that a snapshot lacks, which on XFS would take the ACLs with them.
  const options = {
    snapshotId,
    target: workFolder,
    excludedXattrs: xfsAclAliases,
    onMetadataError,
  };
  await restic.restore(access, options, { signal }).finally(() => ended.abort());
  if (hasHoles) await digHoles(restored);
  await renameDurably(restored, folder);
  await removeAclAliases(folder, signal);
  const manifest =
    backup.manifestId && restic.stream(access, backup.manifestId, receiptFile, { signal });
  return { ...backup, loss: manifest ? await repairAndCompare(manifest, request) : resticLoss };
}

// Returns the loss. A damaged manifest must not stand in the way of the data, so that is a loss that users can accept.
async function repairAndCompare(
  manifest: AsyncIterable<Buffer>,
  { folder, workFolder, signal }: SnapshotRequest,
): Promise<string | undefined> {
  const file = join(workFolder, "manifest");
  const read = () => createReadStream(file, { signal });
  try {
    await pipeline(manifest, createWriteStream(file, { flags: "wx" }));
    await repairFromManifest(folder, read());
    const copy = manifestOf(folder, signal);
    const difference = await compareManifests({ original: read(), copy, workFolder, signal });
    return difference && `the restored files differ from the backup: ${difference}`;
  } catch (error) {
    signal.throwIfAborted();
    if (isUnavailable(error)) throw error;
    return `the restored files cannot be compared with the backup: ${errorMessage(error).slice(0, quoteLengthMax)}`;
  }
}

// Polls the disk usage, because restic 0.14 reports no restore progress.
async function showProgress(
  { workFolder, onProgress }: SnapshotRequest,
  totalBytes: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const startMs = clock.monotonic();
    const bytes = await diskUsage(workFolder);
    if (!signal.aborted) onProgress(Math.min(bytes || 0, totalBytes), totalBytes);
    // Spend less than a tenth of the time on measuring.
    await sleep(clock, measureEveryMs + 10 * (clock.monotonic() - startMs), signal);
  }
}

// Best effort: this only saves space, and not every file system supports holes.
async function digHoles(folder: string): Promise<void> {
  const large = ["-type", "f", "-size", `+${holeBytesMin}c`, "!", "-perm", "/111"];
  const dig = ["-exec", "sh", "-c", digScript, "sh", "{}", "+"];
  await tryCommand("find", [folder, ...large, ...dig], { timeoutMs: digTimeoutMs });
}
