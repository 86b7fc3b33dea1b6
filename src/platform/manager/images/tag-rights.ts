import type { Node } from "../../../gen/skep/Node.ts";
import { isBuildNode } from "../../../model/build-nodes.ts";

/** The node label that says what the node's tags mean to the cluster: "trust", "ignore", or the default between them. */
export const tagsLabel = "skep.image-tags";

/** Whether the node's tags count against those of managers and registries. */
export function isTrustedNode(node: Node): boolean {
  const label = tagsLabelOf(node) ?? (isBuildNode(node) ? "trust" : undefined);
  return node.role === "MANAGER" || label === "trust";
}

export function tagsLabelOf(node: Node | undefined): string | undefined {
  return node?.spec?.annotations?.labels[tagsLabel];
}
