import { failedPrecondition } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { TunnelTrialResult } from "../../gen/skep/TunnelTrialResult.ts";
import { requireOfNodes } from "../../model/features/availability.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { StoreView } from "../../store/store-view.ts";
import { whenLeading } from "../common/not-leader.ts";
import { nodesOn } from "./switch-encryption.ts";

/** Further faults are only counted. */
const namedMax = 5;

/** Reaches the sessions of the nodes. Both maps are by node id. */
export interface TunnelOrders {
  tryTunnel(
    ends: ReadonlyMap<string, string>,
    needsIpv6: boolean,
  ): Promise<ReadonlyMap<string, TunnelTrialResult>>;
}

export interface TryTunnelDeps {
  readonly store: { view(): StoreView };
  readonly probeOrders?: () => TunnelOrders | undefined;
}

/**
 * Asks the nodes of those networks that are not encrypted yet whether WireGuard would work between them, because a
 * switch would otherwise cut them off. Throws FAILED_PRECONDITION with all that must be mended first.
 */
export async function tryTunnel(
  networks: Iterable<Network>,
  subject: string,
  { store, probeOrders }: TryTunnelDeps,
): Promise<void> {
  const plain = [...networks].filter((network) => isOverlay(network) && !isEncrypted(network));
  const all = plain.length === 0 ? [] : nodesOn(store.view(), plain);
  requireOfNodes(all, "private-traffic", subject);
  const nodes = all.filter(({ status, description }) => description && status?.state !== "DOWN");
  if (nodes.length === 0) return;
  const results = await whenLeading(probeOrders?.()).tryTunnel(
    new Map(nodes.map((node) => [node.id, endOf(node)])),
    plain.some(({ spec }) => spec?.ipv6Enabled),
  );
  const faults = judgeTrial(nodes, results);
  if (faults.length === 0) return;
  const more = faults.length > namedMax ? [`${faults.length - namedMax} more faults`] : [];
  const text = [...faults.slice(0, namedMax), ...more].join("; ");
  throw failedPrecondition(`${subject} cannot be encrypted yet: ${text}`);
}

/** Pure: what keeps these nodes from encrypting. `results` are by node id, and name nodes by their index. */
export function judgeTrial(
  nodes: readonly Node[],
  results: ReadonlyMap<string, TunnelTrialResult>,
): string[] {
  const faults: string[] = [];
  const senders: { node: Node; index: number; reached: ReadonlySet<number> }[] = [];
  for (const [index, node] of nodes.entries()) {
    const result = results.get(node.id);
    const name = hostnameOf(node);
    if (result === undefined) faults.push(`node ${name} does not answer: start its daemon`);
    else if (result.obstacle !== "") faults.push(`on node ${name} ${result.obstacle}`);
    else if (!result.isInUse) senders.push({ node, index, reached: new Set(result.reached) });
  }
  for (const [at, one] of senders.entries()) {
    const other = senders.find(
      ({ index, reached }, later) =>
        later > at && !one.reached.has(index) && !reached.has(one.index),
    );
    if (other === undefined) continue;
    const [a, b] = [one, other].map(({ node }) => `${hostnameOf(node)} (${endOf(node)})`);
    faults.push(`no UDP passes between ${a} and ${b}: open these ports in all firewalls`);
  }
  return faults;
}

function endOf({ description }: Node): string {
  return formatHostPort(description?.dataPathAddress ?? "", description?.wireguardPort ?? 0);
}
