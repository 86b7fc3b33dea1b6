import { ClusterError } from "../../base/errors.ts";
import { type BackupChoice, chooseBackup, type VolumeBackup } from "./backup-series.ts";

/**
 * Pure: chooses a backup of the volume among those of all volumes, and returns it with those that were made at the same
 * instant. A choice by time passes over backups that have lost one of these. Throws NOT_FOUND or INVALID_ARGUMENT.
 */
export function chooseBackupSet(
  volumeId: string,
  all: readonly VolumeBackup[],
  choice: BackupChoice,
): [VolumeBackup, ...VolumeBackup[]] {
  const byKey = new Map(all.map((one) => [`${one.pair} ${one.volumeId}`, one]));
  const missingFrom = ({ pair, companions }: VolumeBackup) =>
    companions.find((id) => !byKey.has(`${pair} ${id}`));
  const own = all.filter((one) => one.volumeId === volumeId);
  const isEarly = ({ timeMs, isForeign }: VolumeBackup) =>
    !isForeign && timeMs <= (choice.atMs ?? Infinity);
  const whole = own.filter((one) => isEarly(one) && missingFrom(one) === undefined);
  const byTime = choice.id === undefined && whole.length > 0;
  const backup = chooseBackup(volumeId, byTime ? whole : own, choice);
  const missing = missingFrom(backup);
  if (missing !== undefined) {
    throw new ClusterError(
      "NOT_FOUND",
      `backup ${backup.id.slice(0, 8)} of volume ${volumeId} belongs to one of volume ${missing}, which is not in the repository: choose another, or add --alone to restore only this volume`,
    );
  }
  return [backup, ...backup.companions.flatMap((id) => byKey.get(`${backup.pair} ${id}`) ?? [])];
}
