import type { Labels } from "../../api/syntax/service-labels.ts";
import { backupLabels, volumeSettingsIn } from "../../api/syntax/volume-labels.ts";
import type { BackupFields } from "../schema/decode-backup.ts";
import type { StackVolumeFields } from "../schema/decode-objects.ts";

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
