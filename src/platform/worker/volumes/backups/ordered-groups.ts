import type { BackupOrder } from "../../../../gen/skep/BackupOrder.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";

/** An order that asks for a backup. */
export type OrderWithBackup = VolumeOrder & { readonly backup: BackupOrder };

/** Pure: the orders of backups that show one instant, by a key that lasts. A group that lacks an order is left out. */
export function orderedGroups(orders: readonly VolumeOrder[]): Map<string, OrderWithBackup[]> {
  const groups = new Map<string, OrderWithBackup[]>();
  for (const { backup, ...order } of orders) {
    if (!backup || !order.repository) continue;
    const key = backup.group?.id ?? backup.id;
    groups.set(key, [...(groups.get(key) ?? []), { ...order, backup }]);
  }
  const isComplete = (group: readonly OrderWithBackup[]): boolean =>
    group.length === (group[0]?.backup.group?.volumeIds.length ?? 1);
  return new Map([...groups].filter(([, group]) => isComplete(group)));
}
