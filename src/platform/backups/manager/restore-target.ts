import { failedPrecondition } from "../../../base/errors.ts";
import { formatBytes } from "../../../base/size.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { constraintsAllow } from "../../../model/volumes/allowed-nodes.ts";
import { hostnameOf, isDown } from "../../../model/volumes/copies.ts";
import { nodeRefusal } from "../../../scheduler/reservations/node-refusal.ts";
import { restoreNodeOf } from "../../../scheduler/reservations/place-restores.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { unreservedBytesOf } from "../../storage/manager/volumes/free-space.ts";
import { linkedVolumesOf } from "../../storage/manager/volumes/linked-volumes.ts";
import { placementGroupOf, usersToMoveAll } from "../../storage/manager/volumes/placement-group.ts";
import { replacementBlocker } from "../../storage/manager/volumes/start-transfer.ts";
import {
  areStranded,
  byUnmetConstraints,
  withPlannedConstraints,
} from "../../storage/manager/volumes/stranded-users.ts";
import type { ActiveVolumeUser } from "../../storage/manager/volumes/volume-tasks.ts";

/** The maximum number of nodes whose reasons an error lists. */
const reasonsMax = 5;

/** The data that a node must take: a backup, or a stale copy. */
export interface RestoredData {
  readonly kind: "TRANSFER_RESTORE" | "TRANSFER_CLONE";
  readonly diskBytes: number;
}

/**
 * Chooses the node for a restore. In order of preference: `requestedNode`, the volume's home node if it is up, the node
 * of other volumes that its tasks mount, or the best node that fits. Throws FAILED_PRECONDITION.
 */
export function restoreTarget(
  view: StoreView,
  volume: Volume,
  data: RestoredData,
  requestedNode: Node | undefined,
): Node {
  // Volumes that must be on the same node will follow `volume`, so their services' constraints apply too.
  const users = usersToMoveAll(view, placementGroupOf(view, volume)).map((user) =>
    withPlannedConstraints(view, user),
  );
  const fixedNode = requestedNode ?? liveNodeOf(view, volume) ?? nodeOfGroup(view, volume, users);
  const nodes = fixedNode ? [fixedNode] : candidatesOf(view, volume, users);
  const reasons: string[] = [];
  for (const node of nodes) {
    const reason = restoreBlocker(view, volume, data, node);
    if (reason === "") return node;
    reasons.push(reason);
  }
  const hint = requestedNode || !fixedNode ? "" : "; --node chooses another node";
  throw failedPrecondition(
    `volume ${volume.id} cannot be restored: ${reasons.slice(0, reasonsMax).join("; ") || "all nodes are down"}${hint}`,
  );
}

/** Why the node cannot take the data as the volume's home; "" if it can. */
export function restoreBlocker(
  view: StoreView,
  volume: Volume,
  { kind, diskBytes }: RestoredData,
  node: Node,
): string {
  const free = unreservedBytesOf(view, node, placementGroupOf(view, volume));
  return (
    replacementBlocker(view, volume, kind, node) ||
    (free < diskBytes
      ? `node ${hostnameOf(node)} has ${formatBytes(free)} free, but the ${kind === "TRANSFER_CLONE" ? "copy" : "backup"} needs ${formatBytes(diskBytes)}`
      : "")
  );
}

// The node that is reserved for the volume comes first, and then those with room for all services of its group.
function candidatesOf(view: StoreView, volume: Volume, users: readonly ActiveVolumeUser[]): Node[] {
  const reservedId = restoreNodeOf(view, [volume])?.id;
  return byUnmetConstraints(bestFirst(view), users)
    .map((node) => ({
      node,
      rank: node.id === reservedId ? 0 : nodeRefusal(view, users, node) ? 2 : 1,
    }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ node }) => node);
}

// The node of another volume that the same tasks mount. A node that the services' constraints exclude is skipped,
// unless no node suits them. The other volume then follows `volume` later.
function nodeOfGroup(
  view: StoreView,
  volume: Volume,
  users: readonly ActiveVolumeUser[],
): Node | undefined {
  return linkedVolumesOf(view, volume, "mounted")
    .flatMap((linked) => liveNodeOf(view, linked) ?? [])
    .find(
      (node) =>
        users.every(({ next }) => constraintsAllow(next.spec, node)) || areStranded(view, users),
    );
}

function liveNodeOf(view: StoreView, { transfer, home }: Volume): Node | undefined {
  const node = view.get("node", transfer?.toNodeId ?? home?.nodeId ?? "");
  return node === undefined || isDown(node) ? undefined : node;
}

/** The nodes that are not down. Those with fewer volumes come first, so that restoring a whole cluster spreads them. */
function bestFirst(view: StoreView): Node[] {
  const liveNodes = [...view.all("volume")].flatMap((volume) => liveNodeOf(view, volume) ?? []);
  const homes = Map.groupBy(liveNodes, ({ id }) => id);
  const count = ({ id }: Node) => homes.get(id)?.length ?? 0;
  const free = (node: Node) => unreservedBytesOf(view, node, []);
  return [...view.all("node")]
    .filter((node) => !isDown(node))
    .sort((a, b) => count(a) - count(b) || free(b) - free(a) || (a.id < b.id ? -1 : 1));
}
