import { keptBackupLabel, keptLabel } from "../../api/syntax/kept-volume.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { backupLabels, policyLabel, volumeSettingsIn } from "../../api/syntax/volume-labels.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { hasBackupSchedule, refusesBackups } from "../backups/backup-labels.ts";
import { mountAround } from "../mounts/kept-paths.ts";
import { policyOf } from "../mounts/volume-policy.ts";
import { stackOfSpec } from "../releases.ts";
import { namedVolumesOf, taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";

/** Pure: the labels of a kept volume. Who has labelled the mount of a parent folder has meant this data too. */
export function keptLabelsOf(view: VolumeView, spec: ServiceSpec | null, path: string): Labels {
  const stack = stackOfSpec(spec);
  const around = mountAround(spec?.task?.container?.mounts ?? [], path)?.volume?.labels ?? {};
  const backups =
    [around, keptBackupsOf(spec)].find((labels) => volumeSettingsIn(labels).schedule) ??
    backupsOfStack(view, stack);
  return {
    ...Object.fromEntries(
      Object.entries(backups).filter(([key]) => key.startsWith(backupLabels.schedule)),
    ),
    ...(policyOf(around) === "stay" && { [policyLabel]: "stay" }),
    ...(path !== "" && { [keptLabel]: path }),
    [stackLabel]: stack,
  };
}

/** The labels for backups that the service gives its kept volumes. */
export function keptBackupsOf(spec: ServiceSpec | null): Labels {
  return Object.fromEntries(new URLSearchParams(spec?.annotations?.labels[keptBackupLabel] ?? ""));
}

// In a stack that 0.4.0 has deployed, only the mounts tell of `x-skep-backup`.
function backupsOfStack(view: VolumeView, stack: string): Labels {
  const all = [...view.all("service")]
    .filter(({ spec }) => stackOfSpec(spec) === stack)
    .flatMap(({ id, spec }) => namedVolumesOf(taskOfSlot({ id, spec }, 1)))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ labels }) => labels)
    .filter(
      (one) => one[stackLabel] === stack && policyOf(one) !== "cache" && !refusesBackups(one),
    );
  return all.every(hasBackupSchedule) ? (all[0] ?? {}) : {};
}
