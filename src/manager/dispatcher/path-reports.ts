import type { BrokenPath } from "../../gen/skep/BrokenPath.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { isJudged, reportedPathsMax, unprobedPathsOf } from "../../model/networks/path-verdicts.ts";
import type { StoreView } from "../../store/store-view.ts";

/**
 * Pure: the description with its data paths as the leader stores them. A long report is cut and not refused, since a
 * node with many broken paths needs its session.
 */
export function withRecordedPaths(
  { view, nowMs }: { readonly view: StoreView; readonly nowMs: number },
  node: Node,
  description: NodeDescription,
): NodeDescription {
  const report = description.dataPaths;
  if (!report) return description;
  const before = node.description?.dataPaths?.broken ?? [];
  const broken = report.broken
    .slice(0, reportedPathsMax)
    .filter(({ nodeId }) => view.get("node", nodeId))
    .map((path) => ({ ...path, sinceMs: before.find(isLike(path))?.sinceMs ?? nowMs }));
  const unprobed = before
    .filter(({ nodeId }) =>
      [node, view.get("node", nodeId)].every((one) => one && isJudged(one, nowMs)),
    )
    .map((path): BrokenPath => ({ ...path, sinceMs: nowMs }))
    .concat(unprobedPathsOf(node, nowMs))
    .filter((path) => !broken.some(isLike(path)) && !canProbe(view, node.id, path))
    .slice(0, reportedPathsMax);
  return { ...description, dataPaths: { ...report, broken, unprobed, answering: [] } };
}

function isLike(path: BrokenPath): (other: BrokenPath) => boolean {
  return (other) => other.nodeId === path.nodeId && other.isEncrypted === path.isEncrypted;
}

function canProbe(view: StoreView, nodeId: string, path: BrokenPath): boolean {
  const networksOf = (id: string) =>
    view
      .tasksOfNode(id)
      .filter(isServing)
      .flatMap(({ networks }) => networks)
      .concat(view.get("node", id)?.attachments ?? [])
      .map(({ networkId }) => networkId);
  const own = new Set(networksOf(nodeId));
  return networksOf(path.nodeId).some((id) => {
    const network = own.has(id) && view.get("network", id);
    return network && isOverlay(network) && isEncrypted(network) === path.isEncrypted;
  });
}
