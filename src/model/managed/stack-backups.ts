import type { Labels } from "../../api/syntax/service-labels.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { hasBackupSchedule, isExcludedFromBackups } from "../backups/backup-labels.ts";
import { volumePolicyOf } from "../mounts/volume-policy.ts";
import { stackOfSpec } from "../releases.ts";
import { namedVolumesOf, taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";

/**
 * The labels of a stack's first named volume, if all of them have a backup schedule. A deploy records `x-skep-backup`
 * nowhere else if these volumes have exactly its settings.
 */
export function backupsOfStack(view: VolumeView, stack: string): Labels {
  const volumeLabels = view
    .servicesWith("storage")
    .filter(({ spec }) => stackOfSpec(spec) === stack)
    .flatMap(({ id, spec }) => namedVolumesOf(taskOfSlot({ id, spec }, 1)))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ labels }) => labels)
    .filter(
      (labels) =>
        labels[stackLabel] === stack &&
        volumePolicyOf(labels) !== "cache" &&
        !isExcludedFromBackups(labels),
    );
  return volumeLabels.every(hasBackupSchedule) ? (volumeLabels[0] ?? {}) : {};
}
