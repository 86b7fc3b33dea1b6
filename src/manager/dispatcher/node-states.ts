import { isLoopback, splitHostPort } from "../../base/ip.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { withState } from "../common/change-node.ts";

/** The node after it has opened a session. */
export function registered(node: Node, addr: string): Node {
  return {
    ...node,
    status: { state: "READY_NODE", message: "", addr: reachableAddress(node, addr) },
  };
}

// The leader's own node connects by loopback. Its status shows the address that it advertises instead.
function reachableAddress({ managerStatus }: Node, addr: string): string {
  const advertised = managerStatus?.addr ?? "";
  return isLoopback(addr) && advertised !== "" ? splitHostPort(advertised, 0).host : addr;
}

/** The status message for a node that has closed its session itself. */
export function leaveMessage(node: Node): string {
  return node.description?.shuttingDown === true
    ? "the node's machine was shut down"
    : "the node has left the swarm";
}

/** The node after a change of leader. If it was up, its state is unknown until it connects. */
export function afterLeaderChange(node: Node): Node {
  const state = node.status?.state ?? "UNKNOWN";
  if (state !== "READY_NODE" && state !== "DISCONNECTED") return node;
  return withState(
    node,
    "UNKNOWN",
    'Node moved to "unknown" state due to leadership change in cluster',
  );
}
