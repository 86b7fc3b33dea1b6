import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { restorePolicyIn } from "../../../../model/backups/backup-labels.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { bestFirst, restoreBlocker } from "../backups/restore-target.ts";
import { homeSizeOf, placementBlocker } from "../volumes/blockers.ts";
import { directlyLinkedVolumesOf } from "../volumes/linked-volumes.ts";
import { usersToMoveAll } from "../volumes/placement-group.ts";
import { missingPathBlocker } from "./host-path-blockers.ts";

/** The maximum number of nodes whose reasons are listed. */
const reasonsMax = 3;

/**
 * The node on which to restore the group, or why there is none. Unlike a user's restore, it must suit the services as
 * they are. Nodes that were tried come last, in the order of their attempts.
 */
export function chooseTarget(
  view: StoreView,
  group: readonly Volume[],
  triedNodeIds: readonly string[],
): Node | string {
  const users = usersToMoveAll(view, group);
  const diskBytes = group.reduce((sum, volume) => sum + homeSizeOf(view, volume), 0);
  const data = { kind: "TRANSFER_RESTORE", diskBytes } as const;
  const candidates = bestFirst(view)
    .filter(({ id }) => id !== group[0]?.home?.nodeId)
    .sort((a, b) => triedNodeIds.lastIndexOf(a.id) - triedNodeIds.lastIndexOf(b.id));
  const reasons: string[] = [];
  for (const node of candidates) {
    const reason =
      placementBlocker(view, users, node) ||
      missingPathBlocker(view, users, node) ||
      (group.map((volume) => restoreBlocker(view, volume, data, node)).find(Boolean) ?? "");
    if (reason === "") return node;
    reasons.push(reason);
  }
  return reasons.length === 0
    ? "no other node is up"
    : `no other node fits: ${reasons.slice(0, reasonsMax).join("; ")}`;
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
