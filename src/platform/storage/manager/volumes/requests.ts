import { isDeepStrictEqual } from "node:util";
import { defined } from "../../../../base/defined.ts";
import { ClusterError, failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { TransferResponse } from "../../../../gen/skep/TransferResponse.ts";
import type { UseVolumeRequest } from "../../../../gen/skep/UseVolumeRequest.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { type CopyOnNode, hostnameOf } from "../../../../model/volumes/copies.ts";
import { hasOlderGeneration } from "../../../../model/volumes/generation.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { withTransferCancelled } from "./advance-transfer.ts";
import { consistencyGroupOf, isUnused } from "./consistency-group.ts";
import { isUnusedByOwner } from "./foreign-users.ts";
import { checkHostsAreLost, giveUpAwaitedHost } from "./former-host.ts";
import { isHome } from "./list-volumes.ts";
import { ownerOf } from "./owner.ts";
import { placementGroupOf } from "./placement-group.ts";
import { moveBlocker, withMoveStarted } from "./plan-move.ts";
import { chooseCopy, copiesOfRef } from "./remove-volumes.ts";
import { checkNoTransfer, startTransfer, type TransferContext } from "./start-transfer.ts";
import { putVolume } from "./volume-reconciler.ts";

// The `volume move` and `volume use` requests. Each throws NOT_FOUND, INVALID_ARGUMENT or FAILED_PRECONDITION before it
// changes anything.

const nothingToDo: TransferResponse = { transferId: "", volumeIds: [] };

/**
 * Moves a volume along with the others that its tasks mount. Requesting its current node cancels a move in progress.
 */
export function requestMove(
  tx: Transaction,
  ref: string,
  node: Node,
  context: TransferContext,
): TransferResponse {
  const volume = recordOf(tx, ref);
  // The volumes of other stacks that mount `volume` follow automatically.
  const group = placementGroupOf(tx, volume).filter(
    (member) => !isUnusedByOwner(tx, volume) || ownerOf(tx, member) === ownerOf(tx, volume),
  );
  const { transfer } = volume;
  const inSameTransfer = [...tx.all("volume")].filter(
    (other) => transfer && other.transfer?.id === transfer.id,
  );
  if (transfer?.kind === "TRANSFER_MOVE" && transfer.toNodeId === node.id) {
    return { transferId: transfer.id, volumeIds: inSameTransfer.map(({ id }) => id) };
  }
  if (transfer?.isRequested && volume.home?.nodeId === node.id) {
    for (const member of inSameTransfer)
      tx.update("volume", withTransferCancelled(member, "it was cancelled", context.nowMs));
    return nothingToDo;
  }
  for (const member of group) checkNoTransfer(tx, member);
  if (group.every(({ home }) => home?.nodeId === node.id)) return nothingToDo;
  const blocker = moveBlocker(tx, group, node, true);
  if (blocker !== "") {
    const text = `volume ${ref} cannot move to node ${hostnameOf(node)}: ${blocker}`;
    throw failedPrecondition(text);
  }
  const moving = withMoveStarted(group, node, true, context).filter(
    (member) => member.transfer !== null,
  );
  for (const member of moving) putVolume(tx, member);
  return {
    transferId: moving[0]?.transfer?.id ?? "",
    volumeIds: moving.map(({ id }) => id),
  };
}

/**
 * Makes an existing copy on the node, or a new empty one, the volume's home (its valid copy). Copies that were replaced
 * together are switched back together.
 */
export function requestUse(
  tx: Transaction,
  { ref, copy, empty, alone, givesUpHost }: Omit<UseVolumeRequest, "node">,
  node: Node,
  context: TransferContext,
): TransferResponse {
  if (empty && copy !== "") {
    throw invalidArgument(`volume ${ref}: give either --copy or --empty`);
  }
  const { volume, copies } = copiesOfRef(tx, ref);
  const kind = empty ? "TRANSFER_EMPTY" : "TRANSFER_USE";
  const repeated = giveUpAwaitedHost(
    tx,
    ref,
    { givesUpHost, nodeId: node.id },
    (transfer) => transfer.kind === kind && transfer.copyId.startsWith(copy),
  );
  if (repeated) return repeated;
  const plan = { kind, node, ...defined({ givesUpHost }) } as const;
  if (empty) {
    checkHostsAreLost(tx, [ref], givesUpHost);
    const transferId = startTransfer(tx, ref, plan, context);
    return { transferId, volumeIds: [ref] };
  }
  const onNode = copies.filter((held) => held.node.id === node.id);
  if (onNode.length === 0) {
    throw new ClusterError(
      "NOT_FOUND",
      `node ${hostnameOf(node)} has no copy of volume ${ref}: bring the data there with "skep volume move", or add --empty to begin without it`,
    );
  }
  // A home copy that has reverted to an older state is the default choice. Choosing it accepts that state.
  const staleHome = onNode.find(
    (candidate) =>
      isHome(volume, candidate) && hasOlderGeneration(candidate.copy, volume.home ?? {}),
  );
  const chosen = chooseCopy(ref, onNode, copy || (staleHome?.copy.id ?? ""));
  if (chosen !== staleHome && isHome(volume, chosen) && chosen.copy.state === "COPY_ACTIVE")
    return nothingToDo;
  if (volume.transfer?.kind === "TRANSFER_USE" && volume.transfer.copyId === chosen.copy.id)
    return { transferId: volume.transfer.id, volumeIds: [ref] };
  const switches = [
    { id: ref, copyId: chosen.copy.id },
    ...(alone ? [] : replacedWith(tx, volume, chosen)),
  ];
  const volumeIds = switches.map(({ id }) => id);
  checkHostsAreLost(tx, volumeIds, givesUpHost);
  const transferId = context.newId();
  for (const { id, copyId } of switches)
    startTransfer(tx, id, { ...plan, copyId }, context, transferId);
  return { transferId, volumeIds };
}

// Finds the copies replaced by the same transfer. It writes one Raft entry, so they all have the same timestamp.
function replacedWith(view: StoreView, volume: Volume, { node, copy }: CopyOnNode) {
  const at = volume.replaced.find(({ copyId }) => copyId === copy.id)?.at;
  const others = consistencyGroupOf(view, volume).filter(
    (other) => !isUnused(view, volume) || ownerOf(view, other) === ownerOf(view, volume),
  );
  return others.flatMap(({ id, replaced }) => {
    const same = replaced.findLast(
      (previous) => previous.nodeId === node.id && isDeepStrictEqual(previous.at, at),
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
