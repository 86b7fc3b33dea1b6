import { backoffMs } from "../../../base/async/backoff.ts";
import { defined } from "../../../base/defined.ts";
import type { BackupReport } from "../../../gen/skep/BackupReport.ts";
import type { BackupResult } from "../../../gen/skep/BackupResult.ts";
import type { BackupRun } from "../../../gen/skep/BackupRun.ts";
import type { RestorePoint } from "../../../gen/skep/RestorePoint.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import type { VolumeBackups } from "../../../gen/skep/VolumeBackups.ts";
import { agreedNowMs, clockToleranceMs, confirmedMs } from "../../../model/agreed-time.ts";
import { nextBackupMs } from "../../../model/backups/backup-labels.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import { hostnameOf, inventoryOf, isDown } from "../../../model/volumes/copies.ts";
import { homeStateOf } from "../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { TransferContext } from "../../storage/manager/volumes/start-transfer.ts";
import { withAbandoned, withoutSettled } from "../model/late-backups.ts";
import { backupBlocker } from "./backup-blocker.ts";
import { backupPolicyOf, spreadOf } from "./backup-policy.ts";
import { mayRetry } from "./pause-budget.ts";
import { noRepositoryText } from "./repository/no-repository.ts";
import { isScheduleSuspended, markIfUnused } from "./suspended-schedule.ts";

/** Exponential backoff for retrying a scheduled backup. */
const retries = { initialMs: 30_000, maxMs: 3_600_000 };
/** A new volume's first backup runs ahead of its schedule, after this delay for a database to initialize. */
export const firstAfterMs = 5 * 60_000;
const errorLengthMax = 1_000;

/** The state of a volume that has never had a backup. */
export const noBackups: VolumeBackups = {
  lastAt: null,
  error: "",
  requestedId: "",
  run: null,
  triedAt: null,
  failedAt: null,
  failures: 0,
  result: null,
};

/** The next backup state of a volume; undefined if it is unchanged. */
export function planBackup(
  view: StoreView,
  volume: Volume,
  { nowMs, newId }: TransferContext,
): VolumeBackups | undefined {
  const backups = volume.backups ?? noBackups;
  if (backups.run !== null) return advanceRun(view, volume, backups.run, nowMs);
  const isRequested = backups.requestedId !== "";
  const isDue = isRequested || (backupDueMsOf(view, volume, nowMs) ?? Infinity) <= nowMs;
  if (!isDue) return undefined;
  const blocker = backupBlocker(view, volume);
  // A user's request for a volume without data fails at once, instead of waiting indefinitely.
  const mayWait = !isRequested || volume.home !== null;
  if (blocker?.isTransient && mayWait) return undefined;
  const { source, schedule } = backupPolicyOf(view, volume);
  const isRetry =
    !isRequested && nowMs < (nextBackupMs(schedule, timestampMs(backups.triedAt)) ?? Infinity);
  const { pausedMs, ...rest } = backups;
  const tried = {
    ...rest,
    ...(isRetry && pausedMs && { pausedMs }),
    requestedId: "",
    triedAt: toTimestamp(nowMs),
  };
  if (blocker !== undefined) return withFailure(tried, blocker.reason, nowMs);
  return {
    ...tried,
    run: {
      ...newBackupRun(volume, backups.requestedId || newId()),
      ...markIfUnused(view, volume),
      ...(source === "default" && !isRequested && { isDefault: true }),
    },
  };
}

/** A backup run for the volume's current home copy. */
export function newBackupRun({ home }: Volume, id: string): BackupRun {
  const { nodeId = "", copyId = "", dataId = copyId } = home ?? {};
  return { id, nodeId, copyId, dataId };
}

/** When the next backup is due. Several missed schedule times result in a single backup. */
export function backupDueMsOf(
  view: StoreView,
  volume: Volume,
  nowMs = Infinity,
): number | undefined {
  if (isScheduleSuspended(volume)) return undefined;
  const { backups, meta } = volume;
  const { source, schedule: labels, isScheduled } = backupPolicyOf(view, volume);
  const { triedAt, failedAt, failures, missing } = backups ?? noBackups;
  if (!isScheduled && !missing) return undefined;
  const sinceMs = timestampMs(triedAt ?? meta?.createdAt);
  // A time in the future comes from a wrong clock, and must not delay backups.
  if (Math.max(sinceMs, timestampMs(failedAt)) > nowMs + 2 * clockToleranceMs) return nowMs;
  const immediately = Math.min(sinceMs, nowMs);
  if (failures > 0) {
    const nextMs = nextBackupMs(labels, sinceMs);
    if (!mayRetry(view, volume)) return nextMs;
    if (failedAt === null) return immediately; // The backoff was cleared.
    const retryAtMs = timestampMs(failedAt) + backoffMs(retries, failures);
    return Math.min(nextMs ?? Infinity, retryAtMs);
  }
  if (missing) return immediately; // The repository has lost the last backup.
  // An invalid schedule counts as due, so that the backup fails and the error becomes visible.
  const scheduledMs = nextBackupMs(labels, sinceMs) ?? sinceMs;
  if (source === "default") return defaultDueMs(view, volume, scheduledMs);
  return triedAt ? scheduledMs : Math.min(scheduledMs, firstDueMs(view, sinceMs));
}

// The first backup of the default schedule runs ahead of it too, spread over a minute among the nodes.
function defaultDueMs(view: StoreView, volume: Volume, scheduledMs: number): number {
  const startMs = timestampMs(view.cluster()?.repository?.status?.defaultScheduleAt);
  if (timestampMs(volume.backups?.triedAt) >= startMs) return scheduledMs;
  return (
    Math.max(startMs, timestampMs(volume.meta?.createdAt)) + firstAfterMs + spreadOf(volume) * 250
  );
}

// The first backup waits for a repository. `prunedAt` is initialized when the repository is set.
function firstDueMs(view: Pick<StoreView, "cluster">, createdMs: number): number {
  const repository = view.cluster()?.repository;
  if (!repository) return Infinity;
  return Math.max(createdMs, timestampMs(repository.status?.prunedAt)) + firstAfterMs;
}

/** What the node has reported about a running backup. */
export function backupReportOf(view: StoreView, run: BackupRun): BackupReport | undefined {
  return inventoryOf(view.get("node", run.nodeId))?.backups.find(({ id }) => id === run.id);
}

function advanceRun(
  view: StoreView,
  volume: Volume,
  run: BackupRun,
  nowMs: number,
): VolumeBackups | undefined {
  const ended = { ...(volume.backups ?? noBackups), run: null };
  const node = view.get("node", run.nodeId);
  const report = backupReportOf(view, run);
  const { dataId = "" } = run;
  if (report?.result)
    return withoutSettled(
      withSuccess(view, volume, report.result, nowMs),
      dataId,
      confirmedMs(view),
    );
  const abandon = (reason: string) =>
    withFailure(withAbandoned(ended, dataId, agreedNowMs(view, nowMs)), reason, nowMs);
  if (node === undefined) return abandon("its node was removed from the swarm");
  const host = hostnameOf(node);
  if (report?.failure) {
    const pausedMs = (ended.pausedMs ?? 0) + (report.pauseMs ?? 0);
    const spent = { ...ended, ...(pausedMs > 0 && { pausedMs }) };
    return withFailure(spent, `node ${host}: ${report.failure}`, nowMs);
  }
  if (isDown(node) || !inventoryOf(node)) return abandon(`node ${host} went down`);
  if (!view.cluster()?.repository) return withFailure(ended, noRepositoryText, nowMs);
  const { transfer, home } = volume;
  if (home !== null && homeStateOf(view, volume.name, home).kind === "outdated") {
    return withFailure(ended, `node ${host} has come back with older data`, nowMs);
  }
  const needsVolume = !report || ["BACKUP_QUEUED", "BACKUP_COPYING"].includes(report.phase);
  const isCopyAvailable = transfer?.stage !== "STAGE_FINAL" && home?.copyId === run.copyId;
  if (!needsVolume || isCopyAvailable) return undefined;
  // A transfer has stopped the tasks and must not wait for the backup. A move preserves the data, so requeue it.
  return transfer?.kind === "TRANSFER_MOVE"
    ? { ...ended, requestedId: ended.requestedId || run.id }
    : withFailure(ended, "its data was replaced or removed before it was copied", nowMs);
}

function withSuccess(
  view: StoreView,
  volume: Volume,
  result: BackupResult,
  nowMs: number,
): VolumeBackups {
  const { backups } = volume;
  const { missing, expiry, run, pausedMs: _pausedMs, ...rest } = backups ?? noBackups;
  return {
    ...rest,
    run: null,
    result,
    lastAt: result.at,
    error: "",
    failures: 0,
    failedAt: null,
    ...defined({ restorePoint: restorePointOf(volume, result) }),
    ...(run?.unusedState && { unusedState: run.unusedState }),
    // A backup that was already running when the loss was detected may depend on the lost data.
    ...(missing && missing.runId === run?.id && { missing }),
    ...(backupPolicyOf(view, volume).keep !== "" && {
      expiry: expiry ?? { since: toTimestamp(nowMs), error: "" },
    }),
  };
}

// Undefined if the result has no time of capture, or the volume's data was replaced during the upload.
function restorePointOf(
  { backups, home }: Volume,
  { snapshotId, at, capturedAfterMs }: BackupResult,
): RestorePoint | undefined {
  const { run, triedAt } = backups ?? noBackups;
  const dataId = home?.dataId ?? home?.copyId;
  if (capturedAfterMs === undefined || !dataId || run?.dataId !== dataId) return undefined;
  const capturedAt = toTimestamp(timestampMs(triedAt) + capturedAfterMs);
  return { snapshotId, dataId, groupId: run.group?.id ?? "", at, capturedAt };
}

/** The state after a backup that has failed. */
export function withFailure(backups: VolumeBackups, reason: string, nowMs: number): VolumeBackups {
  const error = reason.slice(0, errorLengthMax);
  return { ...backups, error, failures: backups.failures + 1, failedAt: toTimestamp(nowMs) };
}
