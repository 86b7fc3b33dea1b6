import type { Volume } from "../../gen/skep/Volume.ts";
import type { VolumeOrder } from "../../gen/skep/VolumeOrder.ts";
import { backupLabels, maxPauseMsOf } from "../../model/backups/backup-labels.ts";
import type { StoreView } from "../../store/store-view.ts";
import { repositoryAccess } from "../repository/access.ts";

/** Pure: the part of a node's order that is about backups. Only a node that must run restic gets the repository's keys. */
export function backupOrderFor(
  view: StoreView,
  { backups, transfer, labels }: Volume,
  nodeId: string,
): Pick<VolumeOrder, "backup" | "repository"> {
  const run = backups?.run?.nodeId === nodeId ? backups.run : null;
  const restore = transfer?.kind === "TRANSFER_RESTORE" ? transfer : null;
  // The backup that is being restored must not expire.
  const keep = restore === null ? (labels[backupLabels.keep] ?? "") : "";
  const needsKeys = run !== null || restore?.toNodeId === nodeId;
  const repository = needsKeys ? repositoryAccess(view) : undefined;
  return {
    backup: run && {
      id: run.id,
      copyId: run.copyId,
      maxPauseMs: maxPauseMsOf(labels),
      keep,
      ...(run.group && { group: run.group }),
    },
    ...(repository && { repository }),
  };
}
