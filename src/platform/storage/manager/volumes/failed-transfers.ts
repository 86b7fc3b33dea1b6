import { failedPrecondition } from "../../../../base/errors.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";

// A failed restore into a new volume leaves no volume behind, but its client still needs the reason.

/** The maximum number of failures that outlive their volumes. The oldest is dropped first. */
const failuresMax = 32;

/** Removes a volume's record, and keeps the failure of its last transfer in the cluster object. */
export function removeRecord(tx: Transaction, { id, failure }: Volume): void {
  tx.remove("volume", id);
  const cluster = tx.cluster();
  if (failure === null || cluster === undefined) return;
  const earlier = cluster.failedTransfers?.failures ?? [];
  const others = earlier.filter(({ transferId }) => transferId !== failure.transferId);
  const failures = [...others, failure].slice(-failuresMax);
  tx.update("cluster", { ...cluster, failedTransfers: { failures } });
}

/** Throws FAILED_PRECONDITION with the reason if the transfer has failed, whether or not the volume still has a record. */
export function checkTransferNotFailed(
  view: StoreView,
  volumeId: string,
  transferId: string,
): void {
  const failure = [
    view.get("volume", volumeId)?.failure,
    ...(view.cluster()?.failedTransfers?.failures ?? []),
  ].find((candidate) => candidate?.transferId === transferId);
  if (failure)
    throw failedPrecondition(`volume ${volumeId} did not get the data: ${failure.reason}`);
}
