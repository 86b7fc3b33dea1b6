import { invalidArgument } from "../../base/errors.ts";
import type { Node } from "../../gen/skep/Node.ts";
import {
  isAhead,
  olderStateError,
  olderStateText,
  unknownNodeText,
} from "../../model/node-history.ts";
import type { Store } from "../../store/store.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { changeNode, withState } from "../common/change-node.ts";

// The leader's side of the check of history (decision 0229). `seen` is the checkpoint that a node presents, or 0.

/** Far above any Raft index, and far enough below 2^53 that counting on cannot overflow. */
const checkpointMax = 2 ** 50;

/**
 * Throws FAILED_PRECONDITION, and records that on the node, if the node has acted on a history that this leader's state
 * lacks.
 */
export async function checkHistory(store: Store, nodeId: string, seen: number): Promise<void> {
  if (seen > checkpointMax)
    throw invalidArgument(`node ${nodeId} presents an impossible checkpoint, ${seen}`);
  // The write conflicts if this leader has yet to apply the node's last checkpoint, and the check then runs again.
  const text = await store.update((tx) => {
    const node = tx.get("node", nodeId);
    if (node === undefined) return seen > 0 ? unknownNodeText : undefined;
    if (!lacksHistory(node, seen, tx.index)) return undefined;
    changeNode(tx, nodeId, (held) => asAhead(held, tx.index));
    return olderStateText("this node");
  });
  if (text !== undefined) throw olderStateError(text);
}

/** Whether the state at Raft index `index` must not be sent to the node. */
export function lacksHistory({ history }: Node, seen: number, index: number): boolean {
  // A record begins at the Raft index, and each step is an entry, so no checkpoint exceeds the index of its history.
  return history?.state !== "HISTORY_ACCEPTED" && seen > (history?.checkpoint ?? index);
}

/** The node after it has passed the check. */
export function withCheckedHistory(node: Node, seen: number, index: number): Node {
  const { history } = node;
  // Without a record, nothing proves that this state has what the node has seen.
  const isUnproven = history ? history.state === "HISTORY_ACCEPTED" : seen > 0;
  const checkpoint = Math.max(history?.checkpoint ?? index, seen);
  return {
    ...node,
    history: { checkpoint, state: isUnproven ? "HISTORY_ACCEPTED" : "HISTORY_SHARED" },
  };
}

/** Advances the node's checkpoint, and returns it. */
export function advanceCheckpoint(tx: Transaction, nodeId: string): number {
  const checkpoint = (tx.get("node", nodeId)?.history?.checkpoint ?? tx.index) + 1;
  changeNode(tx, nodeId, (node) => ({ ...node, history: { checkpoint, state: "HISTORY_SHARED" } }));
  return checkpoint;
}

/** The writes that let these nodes follow this state at their next session, whatever they have seen. */
export function planAcceptance(nodes: Iterable<Node>): ((tx: Transaction) => void)[] {
  return [...nodes].map(({ id }) => (tx) => {
    changeNode(tx, id, (node) => ({
      ...node,
      history: { checkpoint: node.history?.checkpoint ?? tx.index, state: "HISTORY_ACCEPTED" },
    }));
  });
}

/**
 * The nodes that `swarm accept-state` covers: those that are ahead, and those that are away and may be. It leaves out
 * connected nodes, whose acceptance would stay in the state and in later snapshots of it.
 */
export function nodesToAccept(view: StoreView): Node[] {
  const nodes = [...view.all("node")];
  return nodes.some(isAhead) ? nodes.filter(({ status }) => status?.state !== "READY_NODE") : [];
}

// The tasks of a node in this state are neither replaced nor restored, and it gets no new ones.
function asAhead(node: Node, index: number): Node {
  if (isAhead(node)) return node;
  return {
    ...withState(node, "UNKNOWN", "the node has seen a newer state of the swarm"),
    history: { checkpoint: node.history?.checkpoint ?? index, state: "HISTORY_AHEAD" },
  };
}
