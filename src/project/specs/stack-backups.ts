import { managedBackupLabel } from "../../api/syntax/managed-volume.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import { backupLabels, volumeSettingsIn } from "../../api/syntax/volume-labels.ts";
import type { BackupFields } from "../schema/decode-backup.ts";
import type { StackVolumeFields } from "../schema/decode-objects.ts";
import type { StackModel } from "../schema/stack-model.ts";

/** Pure: a volume's labels, with those of `x-skep-backup` as defaults. Caches and volumes in memory get none. */
export function withBackupLabels(
  labels: Labels,
  { driver_opts }: StackVolumeFields,
  backup: BackupFields | undefined,
): Labels {
  const own = volumeSettingsIn(labels);
  if (backup === undefined || own.schedule === "off") return labels;
  if (own.policy === "cache" || driver_opts?.["type"] === "tmpfs") return labels;
  const { schedule = "true", ...rest } = backup;
  if (/^(false|off|no)$/i.test(schedule)) return labels;
  return {
    [backupLabels.schedule]: /^(true|on|yes)$/i.test(schedule) ? "@daily" : schedule,
    ...Object.fromEntries(
      Object.entries(rest).map(([key, value]) => [`${backupLabels.schedule}.${key}`, value]),
    ),
    ...labels,
  };
}

/**
 * Pure: the label that gives `x-skep-backup` to the volumes that a service keeps without naming them. It is left out if
 * the stack's own volumes show the same, so that the specs of such a stack stay as older clients have made them.
 */
export function keptBackupLabels({ isUp, backup, services, volumes }: StackModel): Labels {
  const labels = withBackupLabels({}, {}, backup);
  if (!isUp || Object.keys(labels).length === 0) return {};
  const own = services
    .flatMap(({ fields }) => fields.volumes ?? [])
    .flatMap(({ source = "", volume }): Labels[] => {
      const one = volumes[source];
      return !one || one.external || one.driver || one.driver_opts
        ? []
        : [{ ...one.labels, ...volume?.labels }];
    })
    .filter(
      (one) => volumeSettingsIn(one).policy !== "cache" && volumeSettingsIn(one).schedule !== "off",
    );
  const hasOwnSettings = own
    .flatMap(Object.keys)
    .some((key) => key.startsWith(backupLabels.schedule));
  return own.length > 0 && !hasOwnSettings
    ? {}
    : { [managedBackupLabel]: String(new URLSearchParams(labels)) };
}
