import { statfs } from "node:fs/promises";
import { ClusterError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { BackupResult } from "../../../gen/skep/BackupResult.ts";
import { toTimestamp } from "../../../model/time.ts";
import { backupReserveOf, watchFreeSpace } from "../../storage/worker/rsync/free-space.ts";
import type { Restic } from "../restic/restic.ts";
import type { SnapshotCache } from "../restic/snapshot-cache.ts";
import { type AttemptDeps, attemptBackup, type SavedVolumes } from "./attempt.ts";
import { type BackupJob, forgetWaitMs } from "./backup-job.ts";
import type { Baselines } from "./baselines.ts";
import { expire } from "./expire.ts";
import { spaceAdvice } from "./prepare-copies.ts";
import { FullBackupNeeded, isLackOfSpace } from "./scratch.ts";

export interface BackUpDeps extends AttemptDeps {
  readonly restic: Restic;
  readonly baselines: Baselines;
  readonly snapshotCache: SnapshotCache;
  readonly log: Logger;
}

/** Backs up each volume of the job, then removes its expired backups. A volume may be in only one job at a time. */
export async function backUp(job: BackupJob, deps: BackUpDeps): Promise<BackupResult[]> {
  const { members, timeMs } = await save(job, deps);
  const instant = { at: toTimestamp(timeMs), pauseMs: Math.round(job.pause.totalMs) };
  const results: BackupResult[] = [];
  for (const member of members) {
    const warning = await expire(job, member, deps);
    const { snapshotId, limits } = member;
    results.push({
      ...instant,
      snapshotId,
      warning,
      ...(limits.length > 0 && { limits: { limits } }),
    });
  }
  return results;
}

async function save(job: BackupJob, deps: BackUpDeps): Promise<SavedVolumes> {
  const stagingIds: string[] = [];
  const attempt = () => attemptWithinSpace(job, (id) => stagingIds.push(id), deps);
  try {
    return await attempt();
  } catch (error) {
    if (!(error instanceof FullBackupNeeded)) throw error;
    deps.log.warn(
      { err: error.message },
      "could not build on the last backup, so all files are read",
    );
    return await attempt(); // The first attempt has dropped the baselines.
  } finally {
    await forgetUnused(job, stagingIds, deps);
  }
}

// The disk is watched during the upload too, because the application keeps writing while the copy takes its space.
async function attemptWithinSpace(
  job: BackupJob,
  onSnapshot: (id: string) => void,
  deps: BackUpDeps,
): Promise<SavedVolumes> {
  const { root } = deps.copies;
  const reserveBytes = backupReserveOf(await statfs(root));
  const stop = new AbortController();
  const signal = AbortSignal.any([job.signal, stop.signal]);
  const awaitTurn: BackupJob["awaitTurn"] = async (size) => {
    const hasWaited = await job.awaitTurn(size);
    watchFreeSpace(root, deps.clock, signal, reserveBytes).catch((error) => stop.abort(error));
    return hasWaited;
  };
  try {
    const context = { ...deps, job: { ...job, awaitTurn, signal }, root, reserveBytes, onSnapshot };
    return await attemptBackup(context, deps);
  } catch (cause) {
    if (!isLackOfSpace(cause) || cause.message.endsWith(spaceAdvice)) throw cause;
    const text = `the backup was stopped, because ${cause.message}: ${spaceAdvice}`;
    throw new ClusterError(cause.code, text, { cause });
  } finally {
    stop.abort();
  }
}

// Staging snapshots that cannot be removed now are removed by the leader before its daily prune.
async function forgetUnused(
  { access, signal }: BackupJob,
  stagingIds: readonly string[],
  { restic, baselines }: BackUpDeps,
): Promise<void> {
  const ids = stagingIds.filter((id) => !baselines.hasParent(id));
  await restic.forget(access, ids, { signal, lockWaitMs: forgetWaitMs }).catch(() => {});
}
