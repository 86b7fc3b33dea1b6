import type { BackupFields } from "../schema/decode-backup.ts";
import type { StackVolumeFields } from "../schema/decode-objects.ts";

type Labels = Readonly<Record<string, string>>;

const scheduleLabel = "skep.backup";

/** Pure: a volume's labels, with those of `x-skep-backup` as defaults. Caches and volumes in memory get none. */
export function withBackupLabels(
  labels: Labels,
  { driver_opts }: StackVolumeFields,
  backup: BackupFields | undefined,
): Labels {
  if (backup === undefined || labels[scheduleLabel] === "off") return labels;
  if (labels["skep.volume"] === "cache" || driver_opts?.["type"] === "tmpfs") return labels;
  const { schedule = "true", ...rest } = backup;
  if (/^(false|off|no)$/i.test(schedule)) return labels;
  return {
    [scheduleLabel]: /^(true|on|yes)$/i.test(schedule) ? "@daily" : schedule,
    ...Object.fromEntries(
      Object.entries(rest).map(([key, value]) => [`${scheduleLabel}.${key}`, value]),
    ),
    ...labels,
  };
}
