import { lstat } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import type { Clock } from "../../../../base/clock.ts";
import { runCommand } from "../../../../base/command.ts";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Random } from "../../../../base/random.ts";
import type { Snapshot } from "../../../../base/restic/output.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import type { BackupOrder } from "../../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../../gen/skep/BackupPhase.ts";
import type { BackupResult } from "../../../../gen/skep/BackupResult.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import {
  dataEntry,
  dataTags,
  receiptTags,
  seriesTags,
} from "../../../../model/backups/backup-series.ts";
import { forgettable } from "../../../../model/backups/expiry.ts";
import { holdTags } from "../../../../model/backups/holds.ts";
import { parseRetention } from "../../../../model/backups/retention.ts";
import { orderTag } from "../../../../model/backups/snapshot-tags.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { VolumeFreezer } from "../../../../runtime/freezer/volume-freezer.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import { diskUsage } from "../../../../worker/volumes/copies/copy-sizes.ts";
import { ifPresent } from "../../../../worker/volumes/files.ts";
import { makeInstantCopy } from "./instant-copy.ts";

/** Removing snapshots needs the repository for itself. After this wait it is left to the leader. */
const forgetWaitMs = 10_000;
const treeTimeoutMs = 3_600_000;

export interface BackUpDeps {
  readonly copies: Pick<Copies, "root" | "underName" | "hold">;
  readonly freezer: Pick<VolumeFreezer, "whileFrozen">;
  readonly restic: Restic;
  readonly clock: Clock;
  readonly random: Random;
}

/** A volume of a job. */
export interface BackupMember {
  readonly volume: { readonly id: string; readonly name: string };
  /** The order as it is now. */
  readonly order: () => BackupOrder;
}

/** The backups of volumes that shall show the same instant. */
export interface BackupJob {
  readonly members: readonly BackupMember[];
  readonly access: RepositoryAccess;
  readonly onProgress: (phase: BackupPhase, doneBytes?: number, totalBytes?: number) => void;
  readonly signal: AbortSignal;
}

interface Saved extends BackupMember {
  readonly result: BackupResult;
}

/** Makes a backup of each member, and removes those that have expired. Only one job may run at a time. */
export async function backUp(job: BackupJob, deps: BackUpDeps): Promise<BackupResult[]> {
  const { access, signal } = job;
  job.onProgress("BACKUP_COPYING");
  // This comes first, so that no task is paused for a backup that cannot be stored.
  const earlier = await deps.restic.snapshots(access, seriesTags(""), { signal });
  const scratch = scratchOf(deps.copies);
  await removeScratch(scratch);
  let saved: Saved[];
  try {
    saved = await save(job, earlier, deps);
  } finally {
    await removeScratch(scratch);
  }
  const results: BackupResult[] = [];
  for (const member of saved) {
    results.push({ ...member.result, warning: await expire(job, member, deps) });
  }
  return results;
}

/** Removes a copy that was made beside the volumes. `rm` keeps a large tree out of this process. */
export async function removeScratch(folder: string): Promise<void> {
  if ((await ifPresent(lstat(folder))) === undefined) return;
  await runCommand("rm", ["-rf", "--", folder], { timeoutMs: treeTimeoutMs });
}

/** The folder in which a backup makes its copies. */
export function scratchOf({ root }: Pick<Copies, "root">): string {
  return join(root, ".backup");
}

// Resolves with a warning, or "".
async function expire(
  { access, signal, onProgress }: BackupJob,
  { order, result }: Saved,
  { restic }: BackUpDeps,
): Promise<string> {
  const retention = parseRetention(order().keep);
  if (retention === undefined) return "";
  onProgress("BACKUP_EXPIRING");
  try {
    const snapshots = await restic.snapshots(access, seriesTags(""), { signal });
    const { keep, confirmedMs = 0 } = order();
    const rules = { host: access.host, snapshotId: result.snapshotId, retention, confirmedMs };
    const ids = keep === "" ? [] : forgettable(snapshots, rules);
    await restic.forget(access, ids, { signal, lockWaitMs: forgetWaitMs });
    return "";
  } catch (error) {
    return `old backups are removed later: ${errorMessage(error)}`;
  }
}

async function save(
  job: BackupJob,
  earlier: readonly Snapshot[],
  deps: BackUpDeps,
): Promise<Saved[]> {
  const { members, access, signal } = job;
  const folderOf = (index: number) => join(scratchOf(deps.copies), String(index));
  const pair = newId(deps.random);
  const own = earlier.filter(({ host }) => host === access.host);
  const { atMs: byOwnClockMs, pauseMs } = await copyVolumes(job, folderOf, deps);
  const atMs = byOwnClockMs - (members[0]?.order().clockAheadMs ?? 0);
  job.onProgress("BACKUP_UPLOADING");
  const call = { signal, onLocked: () => job.onProgress("BACKUP_LOCKED") };
  const saved: Saved[] = [];
  for (const [index, member] of members.entries()) {
    const { id } = member.volume;
    const folder = folderOf(index);
    const { dataId = "", stack = "", confirmedMs = 0 } = member.order();
    const place = orderTag(earlier, id, atMs);
    const { snapshotId, totalBytes: fileBytes } = await deps.restic.backup(
      access,
      {
        source: { folder, entries: [dataEntry] },
        tags: [...dataTags(id, pair), place],
        timeMs: atMs,
        rereadsAll: true,
        onProgress: (done, total) => job.onProgress("BACKUP_UPLOADING", done, total),
      },
      call,
    );
    const companions = members.flatMap(({ volume }) => (volume.id === id ? [] : volume.id));
    const facts = { ...(await sizesOf(join(folder, dataEntry))), companions, hostname: hostname() };
    async function* content(): AsyncGenerator<Uint8Array> {
      yield Buffer.from(`The backup of volume ${id} with the tag pair=${pair} is complete.\n`);
    }
    const holds = holdTags(own, { volumeId: id, timeMs: atMs, dataId, fileBytes }, confirmedMs);
    const tags = [...receiptTags(id, pair, { ...facts, stack }), place, ...holds];
    const receipt = { source: { file: "receipt", content }, tags, timeMs: atMs };
    await deps.restic.backup(access, receipt, call);
    const result = { snapshotId, at: toTimestamp(atMs), pauseMs: Math.round(pauseMs), warning: "" };
    saved.push({ ...member, result });
  }
  return saved;
}

async function sizesOf(data: string): Promise<{ sizeBytes: number; diskBytes: number }> {
  const { stdout } = await runCommand("du", ["-sb", "--", data], { timeoutMs: treeTimeoutMs });
  return { sizeBytes: Number.parseInt(stdout, 10), diskBytes: await diskUsage(data) };
}

async function copyVolumes(job: BackupJob, folderOf: (index: number) => string, deps: BackUpDeps) {
  const { members, signal } = job;
  const validParts = () =>
    members.map(({ volume, order }, index) => {
      const copy = deps.copies.underName(volume.name);
      if (copy?.id === order().copyId) return { copy, folder: folderOf(index) };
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
