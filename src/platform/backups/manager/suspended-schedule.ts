import type { BackupRun } from "../../../gen/skep/BackupRun.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import type { VolumeBackups } from "../../../gen/skep/VolumeBackups.ts";
import { activeCopyOn } from "../../../model/volumes/copies.ts";
import { servicesNeeding } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { tasksMounting } from "../../storage/manager/volumes/volume-tasks.ts";

// An unused volume gets one final backup, and then its schedule is suspended. Further identical backups would only push
// older ones out of retention.

/** Whether the volume is unused and unchanged since its last backup. */
export function isScheduleSuspended(volume: Volume): boolean {
  const { backups } = volume;
  return backups?.unusedState === stateOf(volume) && backups.failures === 0 && !backups.missing;
}

/** If the volume is unused, records its copy and generation (a change counter) in the backup that is starting. */
export function markIfUnused(view: StoreView, volume: Volume): Pick<BackupRun, "unusedState"> {
  return isUsed(view, volume) ? {} : { unusedState: stateOf(volume) };
}

/** The state with `unusedState` cleared, once the volume is used again; undefined if nothing changes. */
export function resumeIfUsed(view: StoreView, volume: Volume): VolumeBackups | undefined {
  const { backups } = volume;
  const isMarkedUnused = backups?.unusedState || backups?.run?.unusedState;
  if (!backups || !isMarkedUnused || !isUsed(view, volume)) return undefined;
  return { ...backups, unusedState: "", run: backups.run && { ...backups.run, unusedState: "" } };
}

function isUsed(view: StoreView, volume: Volume): boolean {
  const nodeId = volume.home?.nodeId ?? "";
  return (
    servicesNeeding(volume).length > 0 ||
    tasksMounting(view, nodeId, volume.name).length > 0 ||
    Boolean(activeCopyOn(view.get("node", nodeId), volume.name)?.containers.length)
  );
}

function stateOf({ home }: Volume): string {
  return `${home?.copyId} ${home?.generation ?? 0}`;
}
