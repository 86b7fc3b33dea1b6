import type { AbandonedBackup } from "../../../gen/skep/AbandonedBackup.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import type { VolumeBackups } from "../../../gen/skep/VolumeBackups.ts";
import { runsOf, withRuns } from "../../../model/backups/abandoned-runs.ts";
import { timestampMs, toTimestamp } from "../../../model/time.ts";
import { holdDurationMs } from "./holds.ts";

// A node that is cut off from the managers may still reach the repository, and complete a backup that the leader has
// given up. Once the volume's data has been replaced, that backup is *late*: it may be the newest by its time, but the
// volume does not descend from it. It is used only by its id, and the retention rules neither count nor remove it.

/** With more, the oldest is dropped, and its late backup becomes an ordinary one. */
const abandonedMax = 8;

/** The abandoned backups of data that the volume no longer has. */
export function lateRunsOf(volume: Volume | undefined): AbandonedBackup[] {
  const presentId = volume?.home?.dataId ?? volume?.home?.copyId;
  return runsOf(volume?.backups).filter(({ dataId }) => presentId && dataId !== presentId);
}

/** Whether a backup is the result of one of `lateRuns`. */
export function isLateAmong(
  lateRuns: readonly AbandonedBackup[],
  backup: { readonly dataId: string; readonly timeMs: number },
): boolean {
  return lateRuns.some(
    ({ dataId, knownUntil }) => dataId === backup.dataId && backup.timeMs > timestampMs(knownUntil),
  );
}

/** Records that the leader gives up a backup of this data at the agreed time `atMs`. */
export function withAbandoned(backups: VolumeBackups, dataId: string, atMs: number): VolumeBackups {
  if (dataId === "" || runsOf(backups).some((run) => run.dataId === dataId)) return backups;
  const run = { dataId, knownUntil: backups.result?.at ?? null, at: toTimestamp(atMs) };
  return withRuns(backups, [...runsOf(backups), run].slice(-abandonedMax));
}

/** After a successful backup of this data, drops its record, and those whose retention hold has ended. */
export function withoutSettled(
  backups: VolumeBackups,
  dataId: string,
  confirmedMs: number,
): VolumeBackups {
  const isOpen = (run: AbandonedBackup) =>
    run.dataId !== dataId && confirmedMs < timestampMs(run.at) + holdDurationMs;
  return withRuns(backups, runsOf(backups).filter(isOpen));
}
