import { addressOf } from "../../base/ip.ts";
import { byText } from "../../base/lists.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { taskName } from "../../model/task-name.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { StoreView } from "../../store/store-view.ts";

/** With more pairs than these limits allow, each member probes only some of the others. */
const probesMax = { perNode: 256, total: 8_000 };

/** A node or container with its address on one network. */
export interface Member {
  readonly node: Node;
  /** Undefined for the hosts' own network. */
  readonly network: Network | undefined;
  /** "" for the node itself. */
  readonly taskId: string;
  /** Such as "node host1" or "container web.1.x on host1". */
  readonly name: string;
  readonly address: string;
}

export interface Pair {
  readonly from: Member;
  readonly to: Member;
}

/** The groups whose members must reach each other: the hosts, and the nodes and containers of each network. */
export function probeGroupsOf(view: StoreView, selected: Network | undefined): Member[][] {
  const groups = new Map<string, Member[]>();
  const add = (member: Omit<Member, "network" | "address">, networkId: string, address = "") => {
    const network = view.get("network", networkId);
    if (!network?.vni || address === "" || (selected && selected.id !== networkId)) return;
    const group = groups.get(networkId) ?? [];
    group.push({ ...member, network, address: addressOf(address) });
    groups.set(networkId, group);
  };
  const nodes = [...view.all("node")].map((node) => ({
    node,
    taskId: "",
    name: `node ${hostnameOf(node)}`,
  }));
  for (const member of nodes) {
    for (const { networkId, addresses } of member.node.attachments)
      add(member, networkId, addresses[0]);
  }
  for (const task of view.all("task")) {
    const node = view.get("node", task.nodeId);
    if (node === undefined || !isServing(task)) continue;
    const name = `container ${task.spec?.attachment?.containerName ?? taskName(task)} on ${hostnameOf(node)}`;
    for (const { networkId, addresses } of task.networks)
      add({ node, taskId: task.id, name }, networkId, addresses[0]);
  }
  const used = new Set([...groups.values()].flat().map(({ node }) => node.id));
  const hosts = nodes
    .filter(({ node }) => selected === undefined || used.has(node.id))
    .map((member) => ({
      ...member,
      network: undefined,
      address: member.node.description?.dataPathAddress ?? "",
    }));
  return [hosts, ...groups.values()];
}

/**
 * Chooses the pairs to probe. In pass N, each member gets the member N places after it, so the limits are shared
 * fairly.
 */
export function planProbes(
  groups: readonly (readonly Member[])[],
  limits = probesMax,
): { pairs: Pair[]; omitted: number } {
  const pairs: Pair[] = [];
  const countByNode = new Map<string, number>();
  let previousCount = -1;
  // Stop after the first pass that adds no pair.
  for (let distance = 1; pairs.length > previousCount; distance += 1) {
    previousCount = pairs.length;
    for (const group of groups.filter(({ length }) => length > distance)) {
      for (const [index, from] of group.entries()) {
        const to = group[(index + distance) % group.length];
        const count = countByNode.get(from.node.id) ?? 0;
        if (to === undefined || count >= limits.perNode || pairs.length >= limits.total) continue;
        pairs.push({ from, to });
        countByNode.set(from.node.id, count + 1);
      }
    }
  }
  const possiblePairs = groups.reduce((sum, { length }) => sum + length * (length - 1), 0);
  return { pairs, omitted: possiblePairs - pairs.length };
}

/** Equal for all probes between two nodes, in both directions. */
export function nodePairKey({ from, to }: Pair): string {
  return [from.node.id, to.node.id].sort(byText).join(" ");
}

/** Equal for the probes between two nodes on one network. */
export function pathKey(pair: Pair): string {
  return `${nodePairKey(pair)} ${pair.from.network?.id ?? ""}`;
}
