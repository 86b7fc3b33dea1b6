import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { activeCopyOn, inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The last measured size of the volume's home copy. */
export function homeSizeOf(view: StoreView, { name, home }: Volume): number {
  return activeCopyOn(view.get("node", home?.nodeId ?? ""), name)?.sizeBytes ?? 0;
}

/**
 * The node's free disk space, without what transfers and reserved restores will still write there. What is reserved for
 * the volumes in `own` counts as free.
 */
export function unreservedBytesOf(view: StoreView, node: Node, own: readonly Volume[]): number {
  let bytes = inventoryOf(node)?.freeBytes ?? 0;
  for (const volume of view.all("volume")) {
    const { id, transfer, reservation } = volume;
    if (transfer?.toNodeId === node.id) {
      const report = inventoryOf(node)?.transfers.find(({ copyId }) => copyId === transfer.copyId);
      const total =
        transfer.kind === "TRANSFER_MOVE" ? homeSizeOf(view, volume) : transfer.diskBytes;
      if (!report?.isDone) bytes -= Math.max(0, (total ?? 0) - (report?.copiedBytes ?? 0));
    } else if (reservation?.nodeId === node.id && reservation.transferId === "") {
      if (!own.some((it) => it.id === id)) bytes -= homeSizeOf(view, volume);
    }
  }
  return Math.max(0, bytes);
}
