import { isDeepStrictEqual } from "node:util";
import { ClusterError, failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { TransferResponse } from "../../../../gen/skep/TransferResponse.ts";
import type { UseVolumeRequest } from "../../../../gen/skep/UseVolumeRequest.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { type HeldCopy, hostnameOf } from "../../../../model/volumes/copies.ts";
import { isOlder } from "../../../../model/volumes/generation.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { undone } from "./advance-transfer.ts";
import { consistencyGroupOf, isUnused } from "./consistency-group.ts";
import { isOwnerAway } from "./foreign-users.ts";
import { isHome } from "./list-volumes.ts";
import { ownerOf } from "./owner.ts";
import { placementGroupOf } from "./placement-group.ts";
import { moveBlocker, moved } from "./plan-move.ts";
import { chooseCopy, copiesOfRef } from "./remove-volumes.ts";
import { checkIdle, startTransfer, type TransferContext } from "./start-transfer.ts";
import { putVolume } from "./volume-reconciler.ts";

// What users ask for. Each function throws NOT_FOUND, INVALID_ARGUMENT or FAILED_PRECONDITION before it changes anything.

const nothingToDo: TransferResponse = { transferId: "", volumeIds: [] };

/** Moves a volume and those that its tasks mount with it. Naming its present node cancels a move. */
export function requestMove(
  tx: Transaction,
  ref: string,
  node: Node,
  context: TransferContext,
): TransferResponse {
  const volume = recordOf(tx, ref);
  // The volumes of its foreign users follow by themselves.
  const group = placementGroupOf(tx, volume).filter(
    (member) => !isOwnerAway(tx, volume) || ownerOf(tx, member) === ownerOf(tx, volume),
  );
  const { transfer } = volume;
  const sharing = [...tx.all("volume")].filter(
    (other) => transfer && other.transfer?.id === transfer.id,
  );
  if (transfer?.kind === "TRANSFER_MOVE" && transfer.toNodeId === node.id) {
    return { transferId: transfer.id, volumeIds: sharing.map(({ id }) => id) };
  }
  if (transfer?.isRequested && volume.home?.nodeId === node.id) {
    for (const member of sharing)
      tx.update("volume", undone(member, "it was cancelled", context.nowMs));
    return nothingToDo;
  }
  for (const member of group) checkIdle(tx, member);
  if (group.every(({ home }) => home?.nodeId === node.id)) return nothingToDo;
  const blocker = moveBlocker(tx, group, node, true);
  if (blocker !== "") {
    const text = `volume ${ref} cannot move to node ${hostnameOf(node)}: ${blocker}`;
    throw failedPrecondition(text);
  }
  const moving = moved(group, node, true, context).filter((member) => member.transfer !== null);
  for (const member of moving) putVolume(tx, member);
  return { transferId: moving[0]?.transfer?.id ?? "", volumeIds: moving.map(({ id }) => id) };
}

/** Makes a copy on the node, or a new and empty one, the volume's home. Copies that were replaced together return together. */
export function requestUse(
  tx: Transaction,
  { ref, copy, empty, alone }: Omit<UseVolumeRequest, "node">,
  node: Node,
  context: TransferContext,
): TransferResponse {
  if (empty && copy !== "") {
    throw invalidArgument(`volume ${ref}: give either --copy or --empty`);
  }
  const { volume, copies } = copiesOfRef(tx, ref);
  if (empty) {
    const transferId = startTransfer(tx, ref, { kind: "TRANSFER_EMPTY", node }, context);
    return { transferId, volumeIds: [ref] };
  }
  const there = copies.filter((held) => held.node.id === node.id);
  if (there.length === 0) {
    throw new ClusterError(
      "NOT_FOUND",
      `node ${hostnameOf(node)} has no copy of volume ${ref}: bring the data there with "skep volume move", or add --empty to begin without it`,
    );
  }
  const older = there.find(
    (candidate) => isHome(volume, candidate) && isOlder(candidate.copy, volume.home ?? {}),
  );
  const held = chooseCopy(ref, there, copy || (older?.copy.id ?? ""));
  if (held !== older && isHome(volume, held) && held.copy.state === "COPY_ACTIVE")
    return nothingToDo;
  if (volume.transfer?.kind === "TRANSFER_USE" && volume.transfer.copyId === held.copy.id)
    return { transferId: volume.transfer.id, volumeIds: [ref] };
  const all = [{ id: ref, copyId: held.copy.id }, ...(alone ? [] : replacedWith(tx, volume, held))];
  const transferId = context.newId();
  for (const { id, copyId } of all)
    startTransfer(tx, id, { kind: "TRANSFER_USE", node, copyId }, context, transferId);
  return { transferId, volumeIds: all.map(({ id }) => id) };
}

// A transfer replaces all its volumes in one entry, so their former copies have the same time.
function replacedWith(view: StoreView, volume: Volume, { node, copy }: HeldCopy) {
  const at = volume.replaced.find(({ copyId }) => copyId === copy.id)?.at;
  const others = consistencyGroupOf(view, volume).filter(
    (other) => !isUnused(view, volume) || ownerOf(view, other) === ownerOf(view, volume),
  );
  return others.flatMap(({ id, replaced }) => {
    const same = replaced.findLast(
      (former) => former.nodeId === node.id && isDeepStrictEqual(former.at, at),
    );
    return same ? { id, copyId: same.copyId } : [];
  });
}

// A volume that no service has used gets a record with its first move.
function recordOf(tx: Transaction, ref: string): Volume {
  const { volume, copies } = copiesOfRef(tx, ref);
  if (volume.home !== null || volume.transfer !== null) return volume;
  const [held, ...more] = copies.filter(({ copy }) => copy.state === "COPY_ACTIVE");
  if (held === undefined) return volume;
  if (more.length > 0 || volume.hadHome) {
    const nodes = [held, ...more].map(({ node }) => hostnameOf(node)).join(", ");
    const text = `volume ${ref} has copies on ${nodes}: choose the valid one with "skep volume use ${ref} NODE"`;
    throw failedPrecondition(text);
  }
  const { node, copy } = held;
  const home = { nodeId: node.id, copyId: copy.id, hostname: hostnameOf(node), isNew: false };
  return { ...volume, home, ownLabels: copy.labels, labels: { ...copy.labels, ...volume.labels } };
}
