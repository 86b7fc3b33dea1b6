import { byText } from "../../../../base/lists.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs } from "../../../../model/time.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** How many restores of volumes in use a node runs at once. Later ones wait, which bounds its memory and disk load. */
const restoresPerNodeMax = 2;

/**
 * Whether a restore must wait for others to the same node. They run in the order of their requests, and volumes that are
 * restored together count as one. A restore of unused volumes waits for all earlier ones, but never delays one that a
 * service needs.
 */
export function isRestoreQueued(view: StoreView, volume: Volume): boolean {
  const { transfer } = volume;
  if (transfer === null || !isReadingBackup(volume)) return false;
  const onNode = [...view.all("volume")].filter(
    (other) => isReadingBackup(other) && other.transfer?.toNodeId === transfer.toNodeId,
  );
  const neededIds = new Set(
    onNode.filter((other) => currentUsersOf(other).length > 0).map((other) => other.transfer?.id),
  );
  const earlierIds = new Set(
    onNode.flatMap(({ transfer: other }) => {
      if (other === null || other.id === transfer.id) return [];
      const order = timestampMs(other.since) - timestampMs(transfer.since);
      return (order || byText(other.id, transfer.id)) < 0 ? other.id : [];
    }),
  );
  if (!neededIds.has(transfer.id)) return earlierIds.size > 0;
  return [...earlierIds].filter((id) => neededIds.has(id)).length >= restoresPerNodeMax;
}

/** Whether the volume is in the stage of a restore that reads the backup, or waits to do so. */
export function isReadingBackup({ transfer }: Volume): boolean {
  return transfer?.kind === "TRANSFER_RESTORE" && transfer.stage === "STAGE_COPYING";
}
