import { isDeepStrictEqual } from "node:util";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeState } from "../../gen/skep/NodeState.ts";
import type { Transaction } from "../../store/store-view.ts";

/** Changes a node, and writes it only if it differs. Returns false when the node does not exist. */
export function changeNode(tx: Transaction, nodeId: string, change: (node: Node) => Node): boolean {
  const node = tx.get("node", nodeId);
  if (node === undefined) return false;
  const changed = change(node);
  if (!isDeepStrictEqual(changed, node)) tx.update("node", changed);
  return true;
}

/** The node with another state. */
export function withState(node: Node, state: NodeState, message: string): Node {
  return { ...node, status: { addr: node.status?.addr ?? "", state, message } };
}
