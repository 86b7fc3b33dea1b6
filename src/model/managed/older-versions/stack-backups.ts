import type { Labels } from "../../../api/syntax/service-labels.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { hasBackupSchedule, refusesBackups } from "../../backups/backup-labels.ts";
import { policyOf } from "../../mounts/volume-policy.ts";
import { stackOfSpec } from "../../releases.ts";
import { namedVolumesOf, taskOfSlot } from "../../volumes/task-volumes.ts";
import type { VolumeView } from "../../volumes/volume-view.ts";

// In a stack that 0.4.0 has deployed, only the mounts tell of `x-skep-backup`.
export function backupsOfStack(view: VolumeView, stack: string): Labels {
  const all = [...view.all("service")]
    .filter(({ spec }) => stackOfSpec(spec) === stack)
    .flatMap(({ id, spec }) => namedVolumesOf(taskOfSlot({ id, spec }, 1)))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ labels }) => labels)
    .filter(
      (labels) =>
        labels[stackLabel] === stack && policyOf(labels) !== "cache" && !refusesBackups(labels),
    );
  return all.every(hasBackupSchedule) ? (all[0] ?? {}) : {};
}
