import { defined } from "../../../base/defined.ts";
import { failedPrecondition, invalidArgument } from "../../../base/errors.ts";
import type { CloneCopyRequest } from "../../../gen/skep/CloneCopyRequest.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { TransferResponse } from "../../../gen/skep/TransferResponse.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import { completeObject } from "../../../store/object-codecs.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { cloneSourceBlocker } from "../../storage/manager/volumes/clone-source.ts";
import { consistencyGroupOf, isUnused } from "../../storage/manager/volumes/consistency-group.ts";
import { checkHostsAreLost, giveUpAwaitedHost } from "../../storage/manager/volumes/former-host.ts";
import { chooseCopy, copiesOfRef } from "../../storage/manager/volumes/remove-volumes.ts";
import {
  checkNoTransfer,
  startTransfer,
  type TransferContext,
  volumeIdForm,
} from "../../storage/manager/volumes/start-transfer.ts";
import { restoreTarget } from "./restore-target.ts";

/**
 * Starts filling a volume from a stale copy of another. Neither the copy nor its volume changes. Throws NOT_FOUND,
 * INVALID_ARGUMENT or FAILED_PRECONDITION before it changes anything.
 */
export function requestClone(
  tx: Transaction,
  { ref, copy: copyRef, into, alone, givesUpHost }: Omit<CloneCopyRequest, "node">,
  requestedNode: Node | undefined,
  context: TransferContext,
): TransferResponse {
  if (!volumeIdForm.test(into))
    throw invalidArgument(`${JSON.stringify(into.slice(0, 60))} is not the name of a volume`);
  const { volume, copies } = copiesOfRef(tx, ref);
  const { node: holder, copy } = chooseCopy(ref, copies, copyRef);
  if (volume.transfer?.copyId === copy.id) checkNoTransfer(tx, volume);
  if (into === ref) {
    throw invalidArgument(
      `the copy belongs to volume ${ref} already: switch to it with "skep volume use --copy ${copyRef} ${ref} ${hostnameOf(holder)}"`,
    );
  }
  const source = { name: copy.name, copyId: copy.id, nodeId: holder.id };
  const blocker = cloneSourceBlocker(tx, source);
  if (blocker !== "") throw failedPrecondition(`volume ${into} cannot be restored: ${blocker}`);
  const [name = ""] = into.split("@");
  const target = tx.get("volume", into) ?? completeObject("volume", { id: into, name });
  const repeated = giveUpAwaitedHost(
    tx,
    into,
    { givesUpHost, nodeId: requestedNode?.id },
    (transfer) => transfer.source?.copyId === copy.id,
  );
  if (repeated) return repeated;
  checkNoTransfer(tx, target);
  checkHostsAreLost(tx, [into], givesUpHost);
  const [linked] = alone || isUnused(tx, target) ? [] : consistencyGroupOf(tx, target);
  if (linked !== undefined) {
    throw failedPrecondition(
      `a task writes volume ${into} together with volume ${linked.id}: stop its service, and restore each of them with --alone`,
    );
  }
  const plan = { kind: "TRANSFER_CLONE", diskBytes: copy.sizeBytes } as const;
  const node = restoreTarget(tx, target, plan, requestedNode);
  const transferId = startTransfer(
    tx,
    into,
    { ...plan, node, source, ...defined({ givesUpHost }) },
    context,
  );
  return { transferId, volumeIds: [into] };
}
