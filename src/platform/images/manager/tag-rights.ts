import type { Node } from "../../../gen/skep/Node.ts";
import { isBuildNode } from "../../../model/build-nodes.ts";

/**
 * The node label that controls how the cluster treats the node's image tags: "trust", "ignore", or unset for limited
 * trust.
 */
export const tagsLabel = "skep.image-tags";

/** Whether the node's tags may override those of managers and registries. */
export function isTrustedNode(node: Node): boolean {
  const label = tagsLabelOf(node) ?? (isBuildNode(node) ? "trust" : undefined);
  return node.role === "MANAGER" || label === "trust";
}

export function tagsLabelOf(node: Node | undefined): string | undefined {
  return node?.spec?.annotations?.labels[tagsLabel];
}
