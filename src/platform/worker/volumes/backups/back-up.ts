import { join } from "node:path";
import type { Clock } from "../../../../base/clock.ts";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { Snapshot } from "../../../../base/restic/output.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import type { SnapshotCache } from "../../../../base/restic/snapshot-cache.ts";
import type { BackupResult } from "../../../../gen/skep/BackupResult.ts";
import { seriesTags } from "../../../../model/backups/backup-series.ts";
import { forgettable } from "../../../../model/backups/expiry.ts";
import { parseRetention } from "../../../../model/backups/retention.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { VolumeFreezer } from "../../../../runtime/freezer/volume-freezer.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import {
  type BackupJob,
  type BackupMember,
  forgetWaitMs,
  type StagedMember,
} from "./backup-job.ts";
import type { Baselines } from "./baselines.ts";
import { makeInstantCopy } from "./instant-copy.ts";
import { FullBackupNeeded, removeScratch, scratchOf } from "./scratch.ts";
import { uploadCopies } from "./upload.ts";

export interface BackUpDeps {
  readonly copies: Pick<Copies, "root" | "underName" | "hold">;
  readonly freezer: Pick<VolumeFreezer, "whileFrozen">;
  readonly restic: Restic;
  readonly baselines: Baselines;
  readonly snapshotCache: SnapshotCache;
  readonly log: Logger;
  readonly clock: Clock;
  readonly random: Random;
}

interface Saved extends BackupMember {
  readonly result: BackupResult;
}

/** Makes a backup of each member, and removes those that have expired. Only one job may run at a time. */
export async function backUp(job: BackupJob, deps: BackUpDeps): Promise<BackupResult[]> {
  const saved = await save(job, deps).catch((error: unknown) => {
    if (!(error instanceof FullBackupNeeded)) throw error;
    deps.log.warn(
      { err: error.message },
      "could not build on the last backup, so all files are read",
    );
    return save(job, deps); // The first attempt has used up the baselines.
  });
  const results: BackupResult[] = [];
  for (const member of saved) {
    results.push({ ...member.result, warning: await expire(job, member, deps) });
  }
  return results;
}

// Resolves with a warning, or "".
async function expire(
  { access, signal, onProgress }: BackupJob,
  { order, result }: Saved,
  { restic, snapshotCache }: BackUpDeps,
): Promise<string> {
  const retention = parseRetention(order().keep);
  if (retention === undefined) return "";
  onProgress("BACKUP_EXPIRING");
  try {
    const snapshots = await snapshotCache.list(restic, access, { signal });
    const { keep, confirmedMs = 0 } = order();
    const rules = { host: access.host, snapshotId: result.snapshotId, retention, confirmedMs };
    const ids = keep === "" ? [] : forgettable(snapshots, rules);
    await restic.forget(access, ids, { signal, lockWaitMs: forgetWaitMs });
    return "";
  } catch (error) {
    return `old backups are removed later: ${errorMessage(error)}`;
  }
}

async function save(job: BackupJob, deps: BackUpDeps): Promise<Saved[]> {
  const { restic, baselines, clock } = deps;
  job.onProgress("BACKUP_COPYING");
  // This comes first, so that no task is paused for a backup that cannot be stored.
  const earlier = await listEarlier(job, deps);
  await removeScratch(scratchOf(deps.copies));
  try {
    const staged = await stage(job, earlier, deps);
    const { atMs, pauseMs } = await copyVolumes(job, staged, deps);
    const timeMs = atMs - (staged[0]?.order().clockAheadMs ?? 0);
    job.onProgress("BACKUP_UPLOADING");
    const pair = newId(deps.random);
    const uploaded = await uploadCopies(staged, { job, restic, pair, timeMs, earlier });
    const savedAtMs = clock.monotonic();
    for (const { volume, order, folder, baseline, snapshotId, receiptId } of uploaded) {
      const next = { volumeName: volume.name, copyId: order().copyId, snapshotId, receiptId };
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

// A volume's last backup has its highest sequence number and all its holds, so the rest need not be read if it is known.
async function listEarlier(
  { members, access, signal }: BackupJob,
  { restic, baselines }: BackUpDeps,
): Promise<Snapshot[]> {
  const known = members.flatMap(({ order }) => baselines.find(order()) ?? []);
  if (known.length === members.length) {
    const ids = known.flatMap(({ snapshotId, receiptId }) => [snapshotId, receiptId]);
    const found = await restic.snapshots(access, [], { signal }, ids);
    if (found.length === ids.length) return found;
  }
  return await restic.snapshots(access, seriesTags(""), { signal });
}

// Gives each member a scratch folder, with the placeholders of its last backup if the repository still has that.
async function stage(
  { members }: BackupJob,
  earlier: readonly Snapshot[],
  { copies, baselines }: BackUpDeps,
): Promise<StagedMember[]> {
  const staged: StagedMember[] = [];
  for (const [index, member] of members.entries()) {
    const folder = join(scratchOf(copies), String(index));
    const baseline = baselines.find(member.order());
    const hasParent = baseline && earlier.some(({ id }) => id.startsWith(baseline.snapshotId));
    const isTaken = hasParent && (await baselines.take(baseline, folder));
    staged.push({ ...member, folder, baseline: isTaken ? baseline : undefined });
  }
  return staged;
}

async function copyVolumes(job: BackupJob, members: readonly StagedMember[], deps: BackUpDeps) {
  const { signal } = job;
  const validParts = () =>
    members.map(({ volume, order, folder, baseline }) => {
      const copy = deps.copies.underName(volume.name);
      if (copy?.id === order().copyId)
        return { copy, folder, hasPlaceholders: baseline !== undefined };
      const text = `the data of volume ${volume.id} was replaced or removed meanwhile`;
      throw new ClusterError("ABORTED", text);
    });
  const releases = members.map(({ order }) => deps.copies.hold(order().copyId));
  try {
    const onProgress = (done: number, total: number) =>
      job.onProgress("BACKUP_COPYING", done, total);
    const maxPauseMs = Math.max(...members.map(({ order }) => order().maxPauseMs));
    const instant = await makeInstantCopy(
      { parts: validParts(), maxPauseMs, onProgress, signal },
      deps,
    );
    validParts();
    return instant;
  } finally {
    for (const release of releases) release();
  }
}
