import { hostname } from "node:os";
import { join } from "node:path";
import type { Clock } from "../../../base/clock.ts";
import { runCommand } from "../../../base/command.ts";
import { ClusterError, errorMessage } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import type { Restic } from "../../../base/restic/restic.ts";
import type { BackupOrder } from "../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../gen/skep/BackupPhase.ts";
import type { BackupResult } from "../../../gen/skep/BackupResult.ts";
import type { RepositoryAccess } from "../../../gen/skep/RepositoryAccess.ts";
import {
  dataEntry,
  dataTags,
  forgettable,
  receiptTags,
  seriesTags,
} from "../../../model/backups/backup-series.ts";
import { parseRetention } from "../../../model/backups/retention.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { VolumeFreezer } from "../../../runtime/freezer/volume-freezer.ts";
import type { Copies } from "../copies/copies.ts";
import { diskUsage } from "../copies/copy-sizes.ts";
import { makeInstantCopy } from "./instant-copy.ts";

/** Removing snapshots needs the repository for itself. After this wait it is left to the next backup. */
const forgetWaitMs = 10_000;
const treeTimeoutMs = 3_600_000;

export interface BackUpDeps {
  readonly copies: Pick<Copies, "root" | "underName" | "hold">;
  readonly freezer: Pick<VolumeFreezer, "whileFrozen">;
  readonly restic: Restic;
  readonly clock: Clock;
  readonly random: Random;
}

export interface BackupJob {
  readonly volume: { readonly id: string; readonly name: string };
  readonly access: RepositoryAccess;
  /** The order as it is now. */
  readonly order: () => BackupOrder;
  readonly onProgress: (phase: BackupPhase, doneBytes?: number, totalBytes?: number) => void;
  readonly signal: AbortSignal;
}

/** Makes one backup, and removes those that have expired. Only one may run at a time. */
export async function backUp(job: BackupJob, deps: BackUpDeps): Promise<BackupResult> {
  const { access, signal } = job;
  const pair = newId(deps.random);
  job.onProgress("BACKUP_COPYING");
  await deps.restic.identify(access, { signal }); // No task is paused for a backup that cannot be stored.
  await removeScratch(deps.copies);
  let result: BackupResult;
  try {
    result = await save(job, pair, deps);
  } finally {
    await removeScratch(deps.copies);
  }
  const retention = parseRetention(job.order().keep);
  if (retention === undefined) return result;
  job.onProgress("BACKUP_EXPIRING");
  try {
    const snapshots = await deps.restic.snapshots(access, seriesTags(job.volume.id), { signal });
    const ids = job.order().keep === "" ? [] : forgettable(snapshots, access, pair, retention);
    await deps.restic.forget(access, ids, { signal, lockWaitMs: forgetWaitMs });
    return result;
  } catch (error) {
    return { ...result, warning: `old backups stay until the next one: ${errorMessage(error)}` };
  }
}

/** Removes the copy that a backup has made beside its volume. `rm` keeps a large tree out of this process. */
export async function removeScratch(copies: Pick<Copies, "root">): Promise<void> {
  await runCommand("rm", ["-rf", "--", scratchOf(copies)], { timeoutMs: treeTimeoutMs });
}

function scratchOf({ root }: Pick<Copies, "root">): string {
  return join(root, ".backup");
}

async function save(job: BackupJob, pair: string, deps: BackUpDeps): Promise<BackupResult> {
  const { volume, access, signal } = job;
  const folder = scratchOf(deps.copies);
  const { atMs, pauseMs } = await copyVolume(job, folder, deps);
  job.onProgress("BACKUP_UPLOADING");
  const call = { signal, onLocked: () => job.onProgress("BACKUP_LOCKED") };
  const { snapshotId } = await deps.restic.backup(
    access,
    {
      source: { folder, entries: [dataEntry] },
      tags: dataTags(volume.id, pair),
      timeMs: atMs,
      rereadsAll: true,
      onProgress: (done, total) => job.onProgress("BACKUP_UPLOADING", done, total),
    },
    call,
  );
  const data = join(folder, dataEntry);
  const { stdout } = await runCommand("du", ["-sb", "--", data], { timeoutMs: treeTimeoutMs });
  const sizes = { sizeBytes: Number.parseInt(stdout, 10), diskBytes: await diskUsage(data) };
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(`The backup of volume ${volume.id} with the tag pair=${pair} is complete.\n`);
  }
  const tags = receiptTags(volume.id, pair, { ...sizes, hostname: hostname() });
  const receipt = { source: { file: "receipt", content }, tags, timeMs: atMs };
  await deps.restic.backup(access, receipt, call);
  return { snapshotId, at: toTimestamp(atMs), pauseMs: Math.round(pauseMs), warning: "" };
}

async function copyVolume(job: BackupJob, folder: string, deps: BackUpDeps) {
  const { copyId, maxPauseMs } = job.order();
  const validCopy = () => {
    const copy = deps.copies.underName(job.volume.name);
    if (copy?.id === copyId) return copy;
    throw new ClusterError("ABORTED", "the volume's data was replaced or removed meanwhile");
  };
  const release = deps.copies.hold(copyId);
  try {
    const onProgress = (done: number, total: number) =>
      job.onProgress("BACKUP_COPYING", done, total);
    const request = { copy: validCopy(), folder, maxPauseMs, onProgress, signal: job.signal };
    const instant = await makeInstantCopy(request, deps);
    validCopy();
    return instant;
  } finally {
    release();
  }
}
