import { familyOf } from "../../base/cidr.ts";
import { canonicalIp, isLoopback } from "../../base/ip.ts";
import type { AddressList } from "../../gen/skep/AddressList.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { sendersOf } from "../../model/networks/network-settings.ts";

/** Pure: the field `senders` of the networks' assignments. It is absent if everybody may send. */
export function networkSenders(cluster: Cluster | undefined): { senders?: AddressList } {
  const addresses = sendersOf(cluster?.spec);
  return addresses === "any" ? {} : { senders: { addresses } };
}

/**
 * Pure: the field `sources` of a node's endpoints. A node that is behind NAT, or masquerades its own packets, sends from
 * another of its addresses than the data path address, or from the one at which the leader sees it.
 */
export function nodeSources(node: Node | undefined): { sources?: AddressList } {
  const own = canonicalIp(node?.description?.dataPathAddress ?? "");
  if (own === undefined) return {};
  const others = [node?.status?.addr ?? "", ...(node?.description?.addresses?.ips ?? [])]
    .flatMap((text) => canonicalIp(text) ?? [])
    .filter((ip) => ip !== own && familyOf(ip) === familyOf(own) && !isLoopback(ip));
  return others.length === 0 ? {} : { sources: { addresses: [...new Set(others)] } };
}

/** Pure: the same for the endpoints of its tasks. A node that has an endpoint itself is known to all others by that. */
export function taskSources(node: Node | undefined): { sources?: AddressList } {
  return node?.attachments.length === 0 ? nodeSources(node) : {};
}
