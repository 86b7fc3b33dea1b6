import type { Node } from "../../gen/skep/Node.ts";

/** The node label that says what the node's tags mean to the cluster: "trust", "ignore", or the default between them. */
export const tagsLabel = "skep.image-tags";

/** Whether the node's tags count against those of managers and registries. */
export function isTrustedNode(node: Node): boolean {
  return node.role === "MANAGER" || tagsLabelOf(node) === "trust";
}

export function tagsLabelOf(node: Node | undefined): string | undefined {
  return node?.spec?.annotations?.labels[tagsLabel];
}
