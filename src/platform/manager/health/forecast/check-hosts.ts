import type { CheckedHost } from "../../../../gen/skep/CheckedHost.ts";
import type { CheckHostsRequest } from "../../../../gen/skep/CheckHostsRequest.ts";
import type { CheckHostsResponse } from "../../../../gen/skep/CheckHostsResponse.ts";
import type { HostFindings } from "../../../../gen/skep/HostFindings.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import { hasFeature } from "../../../../model/features/features.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

const terms = { kind: "host", workMs: 60_000, activity: "the hosts are being examined" } as const;
const failures = {
  down: "it is down",
  silent: "it does not answer",
  slow: "its doctor has not finished in a minute",
};
/** What a node says beyond these limits is dropped. */
const problemsMax = 30;
const textMax = 1_000;

/** Has nodes examine their hosts for `skep swarm check`. */
export function checkHosts(
  { orderId: id, nodeIds }: CheckHostsRequest,
  view: StoreView,
  rpc: NodeRpc,
): CheckHostsResponse {
  const nodes = nodeIds.flatMap((nodeId) => view.get("node", nodeId) ?? []);
  const isOld = ({ description }: Node) =>
    description !== null && !hasFeature(description, "host-checks");
  const answers = rpc.poll(
    terms,
    id,
    nodes.filter((node) => !isOld(node)).map((node) => [node, { id }]),
  );
  if (answers === undefined) return { isComplete: false, hosts: [] };
  const asked = answers.map(({ node, report }) =>
    typeof report === "string"
      ? unexamined(node, failures[report], `run "skep system doctor" on ${hostnameOf(node)}`)
      : { nodeId: node.id, findings: bounded(report), unexamined: null },
  );
  const old = nodes
    .filter(isOld)
    .map((node) => unexamined(node, "it runs an older version of Skep", 'run "skep node upgrade"'));
  return { isComplete: true, hosts: [...asked, ...old] };
}

function unexamined({ id }: Node, reason: string, remedy: string): CheckedHost {
  return {
    nodeId: id,
    findings: null,
    unexamined: { text: `it was not examined, because ${reason}`, remedy },
  };
}

function bounded({ rebootReason, problems }: HostFindings): HostFindings {
  return {
    rebootReason: rebootReason.slice(0, textMax),
    problems: problems.slice(0, problemsMax).map(({ text, remedy }) => ({
      text: text.slice(0, textMax),
      remedy: remedy.slice(0, textMax),
    })),
  };
}
