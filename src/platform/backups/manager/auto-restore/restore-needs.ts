import type { Volume } from "../../../../gen/skep/Volume.ts";
import { restorePolicyIn } from "../../../../model/backups/backup-labels.ts";
import type { PendingRestore } from "../../../../scheduler/reservations/place-restores.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { homeSizeOf } from "../../../storage/manager/volumes/free-space.ts";
import { directlyLinkedVolumesOf } from "../../../storage/manager/volumes/linked-volumes.ts";
import { usersToMoveAll } from "../../../storage/manager/volumes/placement-group.ts";
import { restoreBlocker } from "../restore-target.ts";
import { missingPathBlocker } from "./host-path-blockers.ts";

/** What the scheduler must know to place the restore of a group. Unlike a user's restore, it must suit the services as they are. */
export function restoreNeedsOf(view: StoreView, volumes: readonly Volume[]): PendingRestore {
  const users = usersToMoveAll(view, volumes);
  const diskBytes = volumes.reduce((sum, volume) => sum + homeSizeOf(view, volume), 0);
  const data = { kind: "TRANSFER_RESTORE", diskBytes } as const;
  return {
    volumes,
    users,
    dataRefusal: (current, node) =>
      missingPathBlocker(current, users, node) ||
      (volumes.map((volume) => restoreBlocker(current, volume, data, node)).find(Boolean) ?? ""),
  };
}

/** Blocks if a service of the group also needs a volume of the same node that the policy does not cover. */
export function uncoveredMountBlocker(view: StoreView, group: readonly Volume[]): string {
  for (const volume of group.filter(({ labels }) => restorePolicyIn(labels))) {
    const other = directlyLinkedVolumesOf(view, volume, "mounted").find(
      ({ id, home }) => home?.nodeId === volume.home?.nodeId && !group.some((it) => it.id === id),
    );
    if (other)
      return `volume ${other.id}, which is mounted with ${volume.id}, would not be restored`;
  }
  return "";
}
