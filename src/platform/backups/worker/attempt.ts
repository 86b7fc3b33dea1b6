import type { Clock } from "../../../base/clock.ts";
import { ClusterError } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import type { VolumeFreezer } from "../../../runtime/freezer/volume-freezer.ts";
import type { Copies } from "../../../worker/volumes/copies/copies.ts";
import { seriesOf } from "../model/backup-series.ts";
import { hasUnknownPredecessor, unreadablePlaceholder } from "../model/holds.ts";
import { stagingTag } from "../model/snapshot-tags.ts";
import type { Snapshot } from "../restic/output.ts";
import type { Restic } from "../restic/restic.ts";
import { listSnapshots } from "../restic/snapshot-cache.ts";
import type {
  BackupJob,
  BackupMember,
  Marker,
  StagedMember,
  UploadedMember,
} from "./backup-job.ts";
import { eraseBaseline } from "./baseline.ts";
import { createPointInTimeCopy } from "./point-in-time-copy.ts";
import { type Preparation, prepareCopies, type SurveyedMember } from "./prepare-copies.ts";
import { FullBackupNeeded, removeScratch } from "./scratch.ts";
import { surveyVolume } from "./survey.ts";
import { uploadCopies } from "./upload.ts";

export interface AttemptDeps {
  readonly copies: Pick<Copies, "root" | "activeCopy" | "hold">;
  readonly freezer: Pick<VolumeFreezer, "whileFrozen">;
  readonly clock: Clock;
  readonly random: Random;
}

/** The volumes of a job, as they were saved at `timeMs`. */
export interface SavedVolumes {
  readonly members: readonly (UploadedMember & Marker)[];
  readonly timeMs: number;
}

/** Copies and uploads the volumes of a job once. However it ends, their scratch folders are left as baselines or removed. */
export async function attemptBackup(
  context: Preparation,
  deps: AttemptDeps,
): Promise<SavedVolumes> {
  const { job, restic, baselines } = context;
  const staged: StagedMember[] = [];
  try {
    for (const member of job.members) {
      const dataPath = dataPathOf(member, deps);
      staged.push({ ...member, dataPath, ...(await baselines.take(member.command())) });
    }
    const { members, earlier, atMs } = await copyVolumes(staged, context, deps);
    const timeMs = atMs - (staged[0]?.command().clockAheadMs ?? 0);
    job.onProgress("BACKUP_UPLOADING");
    // Links each data snapshot to the snapshot that marks it as complete.
    const pair = newId(deps.random);
    const uploaded = await uploadCopies(members, { job, restic, pair, timeMs, earlier });
    for (const member of uploaded)
      await baselines.retain(member, member.snapshotId, member.markerId);
    return { members: uploaded, timeMs };
  } catch (error) {
    for (const { folder } of staged) {
      if (error instanceof FullBackupNeeded) await eraseBaseline(folder);
      await baselines.release(folder);
    }
    throw error;
  }
}

async function copyVolumes(
  staged: readonly StagedMember[],
  context: Preparation,
  deps: AttemptDeps,
) {
  const { job } = context;
  const releases = staged.map(({ command }) => deps.copies.hold(command().copyId));
  try {
    let surveyed = await surveyAll(staged, job.signal);
    const sumOf = (key: "entries" | "changedBytes") =>
      surveyed.reduce((sum, { survey }) => sum + survey[key], 0);
    const hasWaited = await job.awaitTurn({
      entries: sumOf("entries"),
      changedBytes: sumOf("changedBytes"),
    });
    job.onProgress("BACKUP_COPYING");
    // Contact the repository first, so that no task is paused for a backup that cannot be stored.
    const earlier = await listEarlierSnapshots(job, latestIdsOf(staged), context.restic);
    const confirmed = await dropOrphanedBaselines(staged, earlier, context);
    if (hasWaited || confirmed.some((member, index) => member !== staged[index]))
      surveyed = await surveyAll(confirmed, job.signal);
    const members = await prepareCopies(surveyed, context);
    const atMs = await createPointInTimeCopy(members, context, deps);
    for (const member of members) dataPathOf(member, deps); // Throws if a volume was replaced during the copy.
    return { members, earlier, atMs };
  } finally {
    for (const release of releases) release();
  }
}

async function surveyAll(
  members: readonly StagedMember[],
  signal: AbortSignal,
): Promise<SurveyedMember[]> {
  const surveyed: SurveyedMember[] = [];
  for (const member of members)
    surveyed.push({ ...member, survey: await surveyVolume(member, signal) });
  return surveyed;
}

function latestIdsOf(members: readonly StagedMember[]): string[] {
  const ids = members.flatMap(({ baseline }) => [
    baseline?.backupId ?? "",
    baseline?.markerId ?? "",
  ]);
  return ids.includes("") ? [] : ids;
}

// A baseline is useless once its parent snapshot is gone.
async function dropOrphanedBaselines(
  members: readonly StagedMember[],
  earlier: readonly Snapshot[],
  { job, restic, onSnapshot }: Preparation,
): Promise<StagedMember[]> {
  const result: StagedMember[] = [];
  for (const member of members) {
    const { parentId, backupId } = member.baseline ?? {};
    const isStaging = parentId !== backupId;
    const candidates = isStaging
      ? await restic.snapshots(job.access, [stagingTag], { signal: job.signal })
      : earlier;
    const isOrphaned =
      parentId !== undefined && !candidates.some(({ id }) => id.startsWith(parentId));
    if (isOrphaned) await removeScratch(member.folder);
    else if (isStaging && parentId !== undefined) onSnapshot(parentId);
    result.push(isOrphaned ? { ...member, baseline: undefined } : member);
  }
  return result;
}

function dataPathOf({ volume, command }: BackupMember, { copies }: AttemptDeps): string {
  const copy = copies.activeCopy(volume.name);
  if (copy?.id === command().copyId) return copy.dataPath;
  const text = `the data of volume ${volume.id} was replaced or removed meanwhile`;
  throw new ClusterError("ABORTED", text);
}

/**
 * Lists at least the last backup of each volume in the job, which carries the volume's highest sequence number and all
 * its retention holds. `latestIds` are the snapshots of those backups, or empty unless all of them are known.
 * Unreadable snapshots do not stop a backup: the list then has a placeholder for them.
 */
async function listEarlierSnapshots(
  { access, signal }: BackupJob,
  latestIds: readonly string[],
  restic: Restic,
): Promise<Snapshot[]> {
  if (latestIds.length > 0) {
    const found = await restic.snapshots(access, [], { signal }, latestIds);
    if (found.length === latestIds.length && !found.some(hasUnknownPredecessor)) return found;
  }
  const { readable, unreadableIds } = await listSnapshots(restic, access, { signal });
  const allVolumes = "";
  const earlier = seriesOf(readable, allVolumes);
  return unreadableIds.length === 0 ? earlier : [unreadablePlaceholder(access.host), ...earlier];
}
