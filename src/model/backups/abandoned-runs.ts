import type { AbandonedBackup } from "../../gen/skep/AbandonedBackup.ts";
import type { Timestamp } from "../../gen/skep/Timestamp.ts";
import type { VolumeBackups } from "../../gen/skep/VolumeBackups.ts";
import { timestampMs } from "../time.ts";

/** A backup that the volume is restored from is not late, and neither is an earlier one. */
export function withRestored(backups: VolumeBackups, backupAt: Timestamp): VolumeBackups {
  const advance = (run: AbandonedBackup) =>
    timestampMs(backupAt) > timestampMs(run.knownUntil) ? { ...run, knownUntil: backupAt } : run;
  return withRuns(backups, runsOf(backups).map(advance));
}

export function runsOf(backups: VolumeBackups | null | undefined): readonly AbandonedBackup[] {
  return backups?.abandoned?.runs ?? [];
}

export function withRuns(backups: VolumeBackups, runs: AbandonedBackup[]): VolumeBackups {
  const { abandoned: _abandoned, ...rest } = backups;
  return runs.length === 0 ? rest : { ...rest, abandoned: { runs } };
}
