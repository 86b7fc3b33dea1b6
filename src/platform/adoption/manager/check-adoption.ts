import type { AdoptionRound } from "../../../gen/skep/AdoptionRound.ts";
import type { CheckAdoptionResponse } from "../../../gen/skep/CheckAdoptionResponse.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { NodeRpc } from "../../../manager/dispatcher/node-rpc.ts";
import { hostnameOf, isDown } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";

const pollOptions = {
  kind: "adoption",
  ackTimeoutMs: 30_000,
  // No timeout: the node itself fails a copy that stalls.
  workMs: Number.POSITIVE_INFINITY,
  activity: "projects are being adopted",
  hasSecrets: true,
} as const;

/** Polls the nodes for one round of `skep adopt`. */
export function checkAdoption(
  { id, orders: commands }: AdoptionRound,
  view: StoreView,
  nodes: NodeRpc,
): CheckAdoptionResponse {
  const requests = commands.flatMap((command) => {
    const node = view.get("node", command.nodeId);
    return node ? [[node, { ...command, id }] as const] : [];
  });
  const responses = nodes.poll(pollOptions, id, requests);
  if (responses === undefined) return { isComplete: false, reports: [] };
  const reports = commands.map(({ nodeId }) => {
    const node = view.get("node", nodeId);
    const names = { nodeId, hostname: node ? hostnameOf(node) : nodeId };
    const report = responses.find((response) => response.node.id === nodeId)?.report;
    if (typeof report === "object") return { ...report, ...names };
    return { ...names, error: noResponseReason(node), survey: null, items: [], secrets: [] };
  });
  return { isComplete: true, reports };
}

function noResponseReason(node: Node | undefined): string {
  if (node === undefined || isDown(node))
    return "it is down: bring it back, or remove it from the swarm";
  return "it does not answer";
}
