import { isLoopback, splitHostPort } from "../../base/ip.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import { withState } from "../common/change-node.ts";

/** The node after it has opened a session. */
export function afterRegistration(node: Node, addr: string, nowMs: number): Node {
  const returned = node.status?.state === "DOWN" ? { returnedAtMs: nowMs } : {};
  return {
    ...node,
    status: { state: "READY_NODE", message: "", addr: reachableAddress(node, addr), ...returned },
  };
}

/** The node with the time of its host's restart, if the description in its new session shows one. */
export function withRestartTime(
  node: Node,
  description: NodeDescription | null,
  nowMs: number,
): Node {
  return hasRebooted(node.description, description) ? { ...node, restartedAtMs: nowMs } : node;
}

function hasRebooted(before: NodeDescription | null, after: NodeDescription | null): boolean {
  if (before?.bootId && after?.bootId) return before.bootId !== after.bootId;
  // Without boot ids, only a reboot that followed an orderly shutdown can be detected.
  return before?.shuttingDown === true && after?.shuttingDown === false;
}

// The leader's own node connects by loopback. Its status shows the address that it advertises instead.
function reachableAddress({ managerStatus }: Node, addr: string): string {
  const advertised = managerStatus?.addr ?? "";
  return isLoopback(addr) && advertised !== "" ? splitHostPort(advertised, 0).host : addr;
}

/** The status message for a node that has closed its session itself. */
export function leaveMessage(node: Node, leftSwarm: boolean): string {
  return node.description?.shuttingDown === true && !leftSwarm
    ? "the node's machine was shut down"
    : "the node has left the swarm";
}

/**
 * Marks the node as DOWN. `hostAnswers` (its kernel is still reachable, so its tasks may still run) is ignored for a
 * node that was shutting down, because that node has stopped its tasks.
 */
export function afterMissedHeartbeats(node: Node, hostAnswers: boolean): Node {
  const message =
    node.status?.state === "UNKNOWN"
      ? 'heartbeat failure for node in "unknown" state'
      : "heartbeat failure";
  const down = withState(node, "DOWN", message);
  return withHostAnswers(down, hostAnswers && !node.description?.shuttingDown);
}

/** Records whether the host of a DOWN node is still reachable. Returns other nodes unchanged. */
export function withHostAnswers(node: Node, hostAnswers: boolean): Node {
  if (node.status?.state !== "DOWN") return node;
  const { state, message, addr } = node.status;
  return { ...node, status: { state, message, addr, ...(hostAnswers && { hostAnswers }) } };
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
