import type { CheckedHost } from "../../../../gen/skep/CheckedHost.ts";
import type { CheckHostsRequest } from "../../../../gen/skep/CheckHostsRequest.ts";
import type { CheckHostsResponse } from "../../../../gen/skep/CheckHostsResponse.ts";
import type { HostFindings } from "../../../../gen/skep/HostFindings.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

const rpcOptions = {
  kind: "host",
  workMs: 60_000,
  activity: "the hosts are being examined",
} as const;
/** The reasons for which `rpc.poll` returns no report from a node. */
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: "its doctor has not finished in a minute",
};
/** Node reports are truncated to these limits. */
const problemsMax = 30;
const textMax = 1_000;

/** Has nodes examine their hosts for `skep swarm check`. */
export function checkHosts(
  { orderId: id, nodeIds }: CheckHostsRequest,
  view: StoreView,
  rpc: NodeRpc,
): CheckHostsResponse {
  const nodes = nodeIds.flatMap((nodeId) => view.get("node", nodeId) ?? []);
  const responses = rpc.poll(
    rpcOptions,
    id,
    nodes.map((node) => [node, { id }]),
  );
  if (responses === undefined) return { isComplete: false, hosts: [] };
  const hosts = responses.map(({ node, report }) =>
    typeof report === "string"
      ? unexaminedHost(node, failures[report], `run "skep system doctor" on ${hostnameOf(node)}`)
      : { nodeId: node.id, findings: truncateFindings(report), unexamined: null },
  );
  return { isComplete: true, hosts };
}

function unexaminedHost({ id }: Node, reason: string, remedy: string): CheckedHost {
  return {
    nodeId: id,
    findings: null,
    unexamined: { text: `it was not examined, because ${reason}`, remedy },
  };
}

function truncateFindings({ rebootReason, problems }: HostFindings): HostFindings {
  return {
    rebootReason: rebootReason.slice(0, textMax),
    problems: problems.slice(0, problemsMax).map(({ text, remedy }) => ({
      text: text.slice(0, textMax),
      remedy: remedy.slice(0, textMax),
    })),
  };
}
