import { failedPrecondition } from "../../../../base/errors.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { TransferKind } from "../../../../gen/skep/TransferKind.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeTransfer } from "../../../../gen/skep/VolumeTransfer.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import { nodeRefusal } from "../../../../scheduler/reservations/node-refusal.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { capabilityBlocker, targetBlocker } from "./blockers.ts";
import { checkNoCloneReads } from "./clone-readers.ts";
import { isUnusedByOwner } from "./foreign-users.ts";
import { isFailover } from "./newer-writes.ts";
import { placementGroupOf, usersToMove, usersToMoveAll } from "./placement-group.ts";
import { areStranded, capacityBlocker } from "./stranded-users.ts";

/** NAME or NAME@SERVICE. */
export const volumeIdForm = /^[a-zA-Z0-9][\w.-]{0,254}(@[a-zA-Z0-9][\w.-]{0,254})?$/;

/** The current time and an id generator, passed in to keep planning pure. */
export interface TransferContext {
  readonly nowMs: number;
  newId(): string;
}

/** Describes a transfer, which gives a volume a new home (its one valid copy). */
export interface TransferPlan
  extends Pick<
    VolumeTransfer,
    | "source"
    | "diskBytes"
    | "backupAt"
    | "isFailover"
    | "givesUpHost"
    | "allowsMetadataLoss"
    | "automatic"
  > {
  readonly id: string;
  readonly kind: TransferKind;
  readonly node: Node;
  readonly isRequested: boolean;
  /** For TRANSFER_USE. */
  readonly copyId?: string;
  /** For TRANSFER_RESTORE. */
  readonly snapshotId?: string;
}

/** The volume with a transfer that begins now. */
export function withTransfer(volume: Volume, plan: TransferPlan, context: TransferContext): Volume {
  const { id, kind, node, copyId = context.newId(), snapshotId = "", ...details } = plan;
  const since = toTimestamp(context.nowMs);
  const stage = "STAGE_COPYING";
  return {
    ...volume,
    // Clears the reason why the volume could not move.
    obstacle: "",
    transfer: { id, kind, stage, toNodeId: node.id, copyId, since, snapshotId, ...details },
    reservation: { nodeId: node.id, transferId: id, obstacle: "" },
  };
}

/**
 * Starts replacing a volume's home with a restored, existing or empty copy, and returns the transfer id. Creates the
 * volume record if needed. Volumes with the same transfer `id` switch together. Throws FAILED_PRECONDITION if the node
 * cannot receive the volume.
 */
export function startTransfer(
  tx: Transaction,
  volumeId: string,
  plan: Omit<TransferPlan, "id" | "isRequested" | "isFailover">,
  context: TransferContext,
  id = context.newId(),
): string {
  const stored = tx.get("volume", volumeId);
  const [name = ""] = volumeId.split("@"); // An id is NAME or NAME@SERVICE.
  const volume = stored ?? completeObject("volume", { id: volumeId, name });
  checkNoTransfer(tx, volume);
  if (plan.copyId !== undefined) checkNoCloneReads(tx, [plan.copyId]);
  const blocker = replacementBlocker(tx, volume, plan.kind, plan.node);
  if (blocker !== "") {
    const text = `volume ${volumeId} cannot go to node ${hostnameOf(plan.node)}: ${blocker}`;
    throw failedPrecondition(text);
  }
  const failover = isFailover(tx, volume) && { isFailover: true };
  const started = withTransfer(volume, { ...plan, ...failover, id, isRequested: true }, context);
  if (stored === undefined) tx.create("volume", started);
  else tx.update("volume", started);
  return id;
}

/** Why a node cannot get a restored, an existing or an empty copy as the volume's home; "" if it can. */
export function replacementBlocker(
  view: StoreView,
  volume: Volume,
  kind: TransferKind,
  node: Node,
): string {
  const stays = volume.home?.nodeId === node.id && !isDown(node);
  return (
    targetBlocker(view, [volume], node) ||
    (kind === "TRANSFER_RESTORE" ? capabilityBlocker(node, "restic") : "") ||
    (kind === "TRANSFER_CLONE" ? capabilityBlocker(node, "rsync") : "") ||
    (stays ? "" : usersBlocker(view, volume, node))
  );
}

// If no available node can run the volume's services, they need both the data and new constraints. Deploying new
// constraints waits for the data, so ignore constraints here to avoid a deadlock. The volume moves again automatically
// if the new constraints exclude this node.
function usersBlocker(view: StoreView, volume: Volume, node: Node): string {
  const users = isUnusedByOwner(view, volume) ? [] : usersToMove(view, volume);
  const blocker = nodeRefusal(view, users, node);
  if (blocker === "" || !isDown(view.get("node", volume.home?.nodeId ?? ""))) return blocker;
  const group = usersToMoveAll(view, placementGroupOf(view, volume));
  return areStranded(view, group) ? capacityBlocker(view, users, node) : blocker;
}

/** Throws FAILED_PRECONDITION while the volume has a transfer. */
export function checkNoTransfer(view: StoreView, { id, transfer }: Volume): void {
  if (transfer === null) return;
  const node = view.get("node", transfer.toNodeId);
  const where = node === undefined ? transfer.toNodeId : hostnameOf(node);
  throw failedPrecondition(
    `volume ${id} is on its way to node ${where}: wait until "skep volume ls --cluster" shows it there`,
  );
}
