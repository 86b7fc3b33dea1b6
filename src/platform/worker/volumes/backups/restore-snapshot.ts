import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { anySignal } from "../../../../base/async/any-signal.ts";
import { renameDurably } from "../../../../base/atomic-file.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { tryCommand } from "../../../../base/command.ts";
import { ClusterError, failedPrecondition } from "../../../../base/errors.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import { formatBytes } from "../../../../base/size.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import {
  backupsAmong,
  chooseBackup,
  dataEntry,
  seriesTags,
  type VolumeBackup,
} from "../../../../model/backups/backup-series.ts";
import { diskUsage } from "../../../../worker/volumes/copies/copy-sizes.ts";
import { roomOf } from "../rsync/room.ts";

const measureEveryMs = 2_000;
const digTimeoutMs = 3_600_000;
/** Smaller files keep their zeros. */
const holeBytesMin = 1024 * 1024;

// Punching holes changes the mtime, so the script restores it. It also drops file capabilities, so executables are skipped.
const digScript = `for file; do
  time=$(stat -c %y "$file") && fallocate --dig-holes "$file"; touch -m -d "$time" "$file"
done`;

export interface SnapshotRequest {
  readonly order: VolumeOrder;
  readonly snapshotId: string;
  /** Becomes the volume's data. It exists and is empty. */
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

/** Fills a restore's copy from the repository, and does not sync it. restic verifies each file after writing it. */
export async function restoreSnapshot(
  request: SnapshotRequest,
  { restic, clock }: RestoreDeps,
): Promise<VolumeBackup> {
  const { order, snapshotId, folder, workFolder, signal } = request;
  const access = order.repository;
  if (!access) throw failedPrecondition("the repository is no longer set");
  // It may be the backup of another volume.
  const snapshots = await restic.snapshots(access, seriesTags(""), { signal });
  const backup = chooseBackup(order.id, backupsAmong(snapshots, access), { id: snapshotId });
  const writesZeros = !(await restic.restoresHoles(access, { signal }));
  const needed = writesZeros ? Math.max(backup.sizeBytes, backup.diskBytes) : backup.diskBytes;
  const hasHoles = needed > backup.diskBytes + holeBytesMin;
  const room = Math.max(0, roomOf(await statfs(workFolder)));
  if (needed > room) {
    const why = hasHoles ? ", because restic 0.14 fills the holes of sparse files" : "";
    throw new ClusterError(
      "RESOURCE_EXHAUSTED",
      `the restore needs ${formatBytes(needed)}${why}, but only ${formatBytes(room)} are free: make room, or choose another node`,
    );
  }
  const ended = new AbortController();
  showProgress(request, needed, clock, anySignal(signal, ended.signal)).catch(() => {});
  await restic
    .restore(access, { snapshotId, target: workFolder }, { signal })
    .finally(() => ended.abort());
  const restored = join(workFolder, dataEntry);
  if (hasHoles) await digHoles(restored);
  await renameDurably(restored, folder);
  return backup;
}

// restic 0.14 reports no progress.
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
    await sleep(clock, measureEveryMs + 10 * (clock.monotonic() - startMs), signal);
  }
}

// The data is right without this, so a file system that has no holes is no error.
async function digHoles(folder: string): Promise<void> {
  const large = ["-type", "f", "-size", `+${holeBytesMin}c`, "!", "-perm", "/111"];
  const dig = ["-exec", "sh", "-c", digScript, "sh", "{}", "+"];
  await tryCommand("find", [folder, ...large, ...dig], { timeoutMs: digTimeoutMs });
}
