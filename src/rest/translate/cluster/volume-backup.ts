import type { BackupStatusJson, VolumeBackupJson } from "../../../api/wire/volume-backup.ts";
import { defined } from "../../../base/defined.ts";
import type { GetBackupStatusResponse } from "../../../gen/skep/GetBackupStatusResponse.ts";
import type { Verification } from "../../../gen/skep/Verification.ts";
import type { VolumeBackup } from "../../../platform/backups/model/backup-series.ts";
import { millisJson, timestampJson } from "../fields/time.ts";

const phases = {
  BACKUP_QUEUED: "queued",
  BACKUP_COPYING: "copying",
  BACKUP_UPLOADING: "uploading",
  BACKUP_LOCKED: "locked",
  BACKUP_EXPIRING: "expiring",
} as const;

export function volumeBackupJson(backup: VolumeBackup): VolumeBackupJson {
  return {
    ID: backup.id,
    Volume: backup.volumeId,
    Time: millisJson(backup.timeMs),
    Hostname: backup.hostname,
    Size: backup.diskBytes,
    Foreign: backup.isForeign,
    ...(backup.isLate && { Late: true }),
    ...(backup.heldUntilMs ? { KeptUntil: millisJson(backup.heldUntilMs) } : {}),
    ...defined({
      RestoreLimits: backup.limits?.map(({ fileSystem, reason }) => ({
        FileSystem: fileSystem,
        Reason: reason,
      })),
    }),
  };
}

export function backupStatusJson(status: GetBackupStatusResponse): BackupStatusJson {
  const { backups, report, hostname, nextAt } = status;
  const result = backups?.result;
  return {
    // The IDs of the running backup and of the one that is requested next.
    Pending: [backups?.run?.id ?? "", backups?.requestedId ?? ""].filter((id) => id !== ""),
    Error: backups?.error ?? "",
    ...defined({
      Running: backups?.run
        ? {
            Phase: phases[report?.phase ?? "BACKUP_QUEUED"],
            Hostname: hostname,
            DoneBytes: report?.doneBytes ?? 0,
            TotalBytes: report?.totalBytes ?? 0,
          }
        : undefined,
      Last: result
        ? {
            ID: result.snapshotId,
            Time: timestampJson(result.at),
            Pause: result.pauseMs * 1e6,
            Warning: result.warning,
          }
        : undefined,
      Verification: backups?.verification ? verificationJson(backups.verification) : undefined,
      Next: nextAt ? timestampJson(nextAt) : undefined,
    }),
  };
}

function verificationJson({
  run,
  last,
  verifiedAt,
}: Verification): BackupStatusJson["Verification"] {
  return defined({
    Running: run?.id,
    Last: last
      ? {
          ID: last.id,
          Error: last.failure,
          SameFiles: last.sameFiles,
          ChangedPaths: last.changedPaths,
          Examples: [...last.examples],
        }
      : undefined,
    VerifiedAt: verifiedAt ? timestampJson(verifiedAt) : undefined,
  });
}
