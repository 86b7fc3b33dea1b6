import { createHash } from "node:crypto";
import type { Labels } from "../../../api/syntax/service-labels.ts";
import { backupLabels, volumeSettingsIn } from "../../../api/syntax/volume-labels.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { declinesBackups, hasBackupSchedule } from "../../../model/backups/backup-labels.ts";
import { homeStateOf } from "../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { linkedVolumesOf } from "../../storage/manager/volumes/linked-volumes.ts";
import { ownerOf } from "../../storage/manager/volumes/owner.ts";

/** The retention of the backups that the default schedule makes. */
export const defaultRetention = "daily=7 weekly=4 monthly=6";

/** The nodes' default backups are spread over this many minutes after midnight, so that they do not log in together. */
const spreadMinutes = 240;

/** How a volume is backed up. */
export interface BackupPolicy {
  /**
   * - `label`: on its own schedule.
   * - `group`: along with a volume that has a schedule, because a task writes both.
   * - `default`: daily.
   * - `none`: only on request.
   */
  readonly source: "label" | "group" | "default" | "none";
  /** The labels of the schedule on which this volume starts backups. Empty if it starts none. */
  readonly schedule: Labels;
  /** Whether that schedule is in force now. */
  readonly isScheduled: boolean;
  /** The retention rule; "" keeps all backups. */
  readonly keep: string;
  /** Whether `keep` is the default, which spares the backups that somebody has asked for. */
  readonly isKeepDefault: boolean;
}

/** Decides a volume's policy. The labels alone do not tell it. */
export function backupPolicyOf(view: StoreView, volume: Volume): BackupPolicy {
  const { labels } = volume;
  const { keep } = volumeSettingsIn(labels);
  const source = sourceOf(view, volume);
  const isKeepDefault = source === "default" && keep === undefined;
  return {
    source,
    schedule: source === "default" ? defaultScheduleOf(volume) : source === "label" ? labels : {},
    isScheduled: source === "label" || (source === "default" && mayRunDefault(view, volume)),
    keep: isKeepDefault ? defaultRetention : (keep ?? ""),
    isKeepDefault,
  };
}

/** Whether the stack is a preview that takes the volume with it, or is being removed with its volumes. */
export function endsWithStack(view: StoreView, stack: string, volumeName: string): boolean {
  const expiry = view.get("expiry", stack);
  return expiry !== undefined && !expiry.keptVolumes.includes(volumeName);
}

/** A number below `spreadMinutes`. It is the same for all volumes of a node, so that a group is due only once a day. */
export function spreadOf({ home }: Volume): number {
  const digest = createHash("sha256")
    .update(home?.nodeId ?? "")
    .digest();
  return digest.readUInt32BE() % spreadMinutes;
}

function sourceOf(view: StoreView, volume: Volume): BackupPolicy["source"] {
  if (hasBackupSchedule(volume.labels)) return "label";
  if (!view.cluster()?.repository || declinesBackups(volume.labels)) return "none";
  // A default schedule would back up the whole group, at a time and a rate that its labels do not ask for.
  if (linkedVolumesOf(view, volume, "written").some(({ labels }) => hasBackupSchedule(labels)))
    return "group";
  return endsWithStack(view, ownerOf(view, volume), volume.name) ? "none" : "default";
}

// A volume whose data is out of reach has a problem of its own, so its default schedule waits instead of failing.
function mayRunDefault(view: StoreView, { name, home }: Volume): boolean {
  if (!view.cluster()?.repository?.status?.defaultScheduleAt || !home?.copyId) return false;
  return homeStateOf(view, name, home).kind === "ready";
}

function defaultScheduleOf(volume: Volume): Labels {
  const minutes = spreadOf(volume);
  return {
    ...volume.labels,
    [backupLabels.schedule]: `${minutes % 60} ${Math.floor(minutes / 60)} * * *`,
  };
}
