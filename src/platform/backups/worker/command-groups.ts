import type { BackupOrder } from "../../../gen/skep/BackupOrder.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";

/** A volume command that requests a backup. */
export type CommandWithBackup = VolumeOrder & { readonly backup: BackupOrder };

/** Groups the backups that must be taken at the same instant, under a stable key. Incomplete groups are omitted. */
export function groupBackupCommands(
  commands: readonly VolumeOrder[],
): Map<string, CommandWithBackup[]> {
  const groups = new Map<string, CommandWithBackup[]>();
  for (const { backup, ...command } of commands) {
    if (!backup || !command.repository) continue;
    const key = backup.group?.id ?? backup.id;
    groups.set(key, [...(groups.get(key) ?? []), { ...command, backup }]);
  }
  const isComplete = (group: readonly CommandWithBackup[]): boolean =>
    group.length === (group[0]?.backup.group?.volumeIds.length ?? 1);
  return new Map([...groups].filter(([, group]) => isComplete(group)));
}
