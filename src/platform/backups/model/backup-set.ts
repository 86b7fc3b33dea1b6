import { ClusterError } from "../../../base/errors.ts";
import {
  type BackupChoice,
  chooseBackup,
  isInHistory,
  type VolumeBackup,
} from "./backup-series.ts";

/**
 * Chooses a backup of the volume, and returns it with its companions: the backups of other volumes taken at the same
 * instant. Selection by time skips backups with a missing companion. Throws NOT_FOUND or INVALID_ARGUMENT.
 */
export function chooseBackupSet(
  volumeId: string,
  all: readonly VolumeBackup[],
  choice: BackupChoice,
): [VolumeBackup, ...VolumeBackup[]] {
  // Backups taken at the same instant share their `pair` id.
  const byKey = new Map(all.map((backup) => [`${backup.pair} ${backup.volumeId}`, backup]));
  const missingCompanionOf = ({ pair, companions }: VolumeBackup) =>
    companions.find((id) => !byKey.has(`${pair} ${id}`));
  const volumeBackups = all.filter((backup) => backup.volumeId === volumeId);
  const isEligible = (backup: VolumeBackup) =>
    isInHistory(backup) && backup.timeMs <= (choice.atMs ?? Infinity);
  const complete = volumeBackups.filter(
    (backup) => isEligible(backup) && missingCompanionOf(backup) === undefined,
  );
  const byTime = choice.id === undefined && complete.length > 0;
  const backup = chooseBackup(volumeId, byTime ? complete : volumeBackups, choice);
  const missing = missingCompanionOf(backup);
  if (missing !== undefined) {
    throw new ClusterError(
      "NOT_FOUND",
      `backup ${backup.id.slice(0, 8)} of volume ${volumeId} belongs to one of volume ${missing}, which is not in the repository: choose another, or add --alone to restore only this volume`,
    );
  }
  return [backup, ...backup.companions.flatMap((id) => byKey.get(`${backup.pair} ${id}`) ?? [])];
}
