import type { Volume } from "../../../gen/skep/Volume.ts";
import { maxPauseMsOf } from "../../../model/backups/backup-labels.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { linkedVolumesOf } from "../../storage/manager/volumes/linked-volumes.ts";

// A scheduled backup and its retries share one `max-pause`, so a backup that keeps failing does not pause its service
// for longer than one that succeeds.

/** Whether a failed backup may be retried before its next scheduled time: at least half of its pause is left. */
export function mayRetry(view: StoreView, volume: Volume): boolean {
  const pausedMs = volume.backups?.pausedMs ?? 0;
  return pausedMs === 0 || pausedMs <= limitMsOf(view, volume) / 2;
}

/** For how long the volume's running backup may freeze containers. */
export function remainingPauseMs(view: StoreView, volume: Volume): number {
  return Math.max(0, limitMsOf(view, volume) - (volume.backups?.pausedMs ?? 0));
}

function limitMsOf(view: StoreView, volume: Volume): number {
  const group = [volume, ...linkedVolumesOf(view, volume, "written")];
  return maxPauseMsOf(...group.map(({ labels }) => labels));
}
