import type { Node } from "../../../../gen/skep/Node.ts";
import type { RestoreAttempts } from "../../../../gen/skep/RestoreAttempts.ts";
import type { TransferReport } from "../../../../gen/skep/TransferReport.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { unavoidableLossOf } from "../../../../model/backups/restore-limits.ts";

/** The oldest entry is dropped first. */
const lossyNodesMax = 16;

/** Records a failed attempt of an automatic restore. `reports` are the target's, for all volumes of the transfer. */
export function attemptsAfter(
  { failure, transfer }: Pick<Volume, "failure" | "transfer">,
  reports: readonly (TransferReport | undefined)[],
): RestoreAttempts {
  const failed = reports.flatMap((report) => (report?.failure ? report : []));
  const isLossy = failed.length > 0 && failed.every(({ metadataLoss }) => metadataLoss);
  const nodeId = transfer?.toNodeId ?? "";
  const others = (failure?.attempts?.lossyNodeIds ?? []).filter((id) => id !== nodeId);
  return {
    lossyNodeIds: isLossy ? [...others, nodeId].slice(-lossyNodesMax) : others,
    isRepositoryUnavailable: failed.some((report) => report.isRepositoryUnavailable),
  };
}

/**
 * Whether the volume's restore may lose metadata. An automatic one may only if no node can do better: either the backup
 * says so, or its target has lost metadata before, and was chosen again after all other nodes had been tried.
 */
export function acceptsMetadataLoss(nodes: Iterable<Node>, volume: Volume): boolean {
  const { transfer, failure } = volume;
  if (!transfer?.automatic) return transfer?.allowsMetadataLoss === true;
  return (
    failure?.attempts?.lossyNodeIds.includes(transfer.toNodeId) ||
    unavoidableLossOf(nodes, volume) !== ""
  );
}
