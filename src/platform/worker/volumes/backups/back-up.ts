import { join } from "node:path";
import type { Clock } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { Snapshot } from "../../../../base/restic/output.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import type { SnapshotCache } from "../../../../base/restic/snapshot-cache.ts";
import type { BackupResult } from "../../../../gen/skep/BackupResult.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { VolumeFreezer } from "../../../../runtime/freezer/volume-freezer.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import type { BackupJob, BackupMember, StagedMember } from "./backup-job.ts";
import type { Baselines } from "./baselines.ts";
import { listEarlierSnapshots } from "./earlier-snapshots.ts";
import { expire } from "./expire.ts";
import { createPointInTimeCopy } from "./point-in-time-copy.ts";
import { FullBackupNeeded, removeScratch, scratchOf } from "./scratch.ts";
import { uploadCopies } from "./upload.ts";

export interface BackUpDeps {
  readonly copies: Pick<Copies, "root" | "activeCopy" | "hold">;
  readonly freezer: Pick<VolumeFreezer, "whileFrozen">;
  readonly restic: Restic;
  readonly baselines: Baselines;
  readonly snapshotCache: SnapshotCache;
  readonly log: Logger;
  readonly clock: Clock;
  readonly random: Random;
}

interface SavedMember extends BackupMember {
  readonly snapshotId: string;
  readonly result: BackupResult;
}

/** Backs up each volume of the job, then removes its expired backups. Only one job may run at a time. */
export async function backUp(job: BackupJob, deps: BackUpDeps): Promise<BackupResult[]> {
  const saved = await save(job, deps).catch((error: unknown) => {
    if (!(error instanceof FullBackupNeeded)) throw error;
    deps.log.warn(
      { err: error.message },
      "could not build on the last backup, so all files are read",
    );
    return save(job, deps); // The first attempt consumed the baselines, so this is a full backup.
  });
  const results: BackupResult[] = [];
  for (const member of saved) {
    results.push({ ...member.result, warning: await expire(job, member, deps) });
  }
  return results;
}

async function save(job: BackupJob, deps: BackUpDeps): Promise<SavedMember[]> {
  const { restic, baselines, clock } = deps;
  job.onProgress("BACKUP_COPYING");
  // Contact the repository first, so that no task is paused for a backup that cannot be stored.
  const known = job.members.flatMap(({ command }) => baselines.find(command()) ?? []);
  const latestIds = known.flatMap(({ snapshotId, markerId }) => [snapshotId, markerId]);
  const allKnown = known.length === job.members.length;
  const earlier = await listEarlierSnapshots(job, allKnown ? latestIds : [], restic);
  await removeScratch(scratchOf(deps.copies));
  try {
    const staged = await stage(job, earlier, deps);
    const { atMs, pauseMs } = await copyVolumes(job, staged, deps);
    const timeMs = atMs - (staged[0]?.command().clockAheadMs ?? 0);
    job.onProgress("BACKUP_UPLOADING");
    // Links each data snapshot to the snapshot that marks it as complete.
    const pair = newId(deps.random);
    const uploaded = await uploadCopies(staged, { job, restic, pair, timeMs, earlier });
    const savedAtMs = clock.monotonic();
    for (const { volume, command, folder, baseline, snapshotId, markerId } of uploaded) {
      const next = {
        volumeName: volume.name,
        copyId: command().copyId,
        snapshotId,
        markerId,
      };
      const fullAtMs = baseline?.fullAtMs ?? savedAtMs;
      await baselines.retain({ ...next, savedAtMs, fullAtMs }, folder, job.signal);
    }
    const instant = { at: toTimestamp(timeMs), pauseMs: Math.round(pauseMs), warning: "" };
    return uploaded.map((member) => ({
      ...member,
      result: { ...instant, snapshotId: member.snapshotId },
    }));
  } finally {
    await removeScratch(scratchOf(deps.copies));
  }
}

// Assigns each volume a scratch folder, reusing its incremental baseline if the parent snapshot still exists.
async function stage(
  { members }: BackupJob,
  earlier: readonly Snapshot[],
  { copies, baselines }: BackUpDeps,
): Promise<StagedMember[]> {
  const staged: StagedMember[] = [];
  for (const [index, member] of members.entries()) {
    const folder = join(scratchOf(copies), String(index));
    const baseline = baselines.find(member.command());
    const hasParent = baseline && earlier.some(({ id }) => id.startsWith(baseline.snapshotId));
    const isIncremental = hasParent && (await baselines.take(baseline, folder));
    staged.push({ ...member, folder, baseline: isIncremental ? baseline : undefined });
  }
  return staged;
}

async function copyVolumes(job: BackupJob, members: readonly StagedMember[], deps: BackUpDeps) {
  const { signal } = job;
  const checkSources = () =>
    members.map(({ volume, command, folder, baseline }) => {
      const copy = deps.copies.activeCopy(volume.name);
      if (copy?.id === command().copyId)
        return { copy, folder, hasPlaceholders: baseline !== undefined };
      const text = `the data of volume ${volume.id} was replaced or removed meanwhile`;
      throw new ClusterError("ABORTED", text);
    });
  const releases = members.map(({ command }) => deps.copies.hold(command().copyId));
  try {
    const onProgress = (done: number, total: number) =>
      job.onProgress("BACKUP_COPYING", done, total);
    const maxPauseMs = Math.max(...members.map(({ command }) => command().maxPauseMs));
    const instant = await createPointInTimeCopy(
      { parts: checkSources(), maxPauseMs, onProgress, signal },
      deps,
    );
    checkSources(); // Throws if a volume was replaced during the copy.
    return instant;
  } finally {
    for (const release of releases) release();
  }
}
