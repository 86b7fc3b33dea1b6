import { macOf } from "../../base/ip.ts";
import { type AddressedLink, addressesOf } from "../../network/kernel/link-info.ts";
import { type HostNames, ingressUplink, networkBridge } from "../../network/names.ts";

/**
 * The link by which connections to published ports get from the host into the ingress network's namespace, where the
 * load balancer forwards them to tasks. Its ends have addresses of the egress bridge's subnet, which overlaps no route
 * of the host. It is not a port of that bridge, because bridging would slow down every packet.
 */
export interface IngressLink {
  /** Namespace of the ingress network. */
  readonly namespacePath: string;
  /** The node's address on the ingress network, in CIDR notation. */
  readonly nodeAddress: string;
  /** The address of the link's end in the namespace, to which the host sends connections. */
  readonly entry: string;
  /** The address of the host's end, which is also the egress bridge's. */
  readonly gateway: string;
  readonly mtu: number;
}

export interface IngressLinkPlan {
  /** For `ip -batch` in the host's namespace; applied first. */
  readonly hostLines: readonly string[];
  /** For `ip -batch` in the network's namespace. */
  readonly lines: readonly string[];
  /** For `bridge -batch` in the network's namespace. */
  readonly bridgeLines: readonly string[];
  /** Whether the link is created. An existing link of that name must be deleted before. */
  readonly isNew: boolean;
}

/**
 * The commands that create or update the link. `links` are those of the network's namespace. The commands are
 * idempotent.
 */
export function planIngressLink(
  names: HostNames,
  desired: IngressLink,
  links: readonly AddressedLink[],
): IngressLinkPlan {
  const { namespacePath, nodeAddress, entry, gateway, mtu } = desired;
  const bridge = links.find(({ ifname }) => ifname === networkBridge);
  const uplink = links.find(({ ifname }) => ifname === ingressUplink);
  // A link with another address is replaced, since changing the address would leave the old route behind.
  const isNew = !addressesOf(uplink).includes(`${entry}/32`);
  const macs = { entry: macOf(entry), gateway: macOf(gateway), node: macOf(nodeAddress) };
  return {
    hostLines: [
      ...(isNew
        ? [
            `link add ${names.ingress} mtu ${mtu} address ${macs.gateway} type veth peer name ${ingressUplink} ` +
              `mtu ${mtu} address ${macs.entry} netns ${namespacePath}`,
          ]
        : []),
      `link set ${names.ingress} mtu ${mtu} up`,
      `route replace ${entry}/32 dev ${names.ingress} src ${gateway}`,
      `neigh replace ${entry} lladdr ${macs.entry} dev ${names.ingress} nud permanent`,
    ],
    lines: [
      ...addressesOf(bridge)
        .filter((old) => old !== nodeAddress)
        .map((old) => `addr del ${old} dev ${networkBridge}`),
      `addr replace ${nodeAddress} dev ${networkBridge}`,
      // Other nodes derive the bridge's MAC address from its IP address.
      ...(bridge?.address === macs.node ? [] : [`link set ${networkBridge} address ${macs.node}`]),
      `addr replace ${entry}/32 dev ${ingressUplink}`,
      `link set ${ingressUplink} mtu ${mtu} up`,
      `neigh replace ${gateway} lladdr ${macs.gateway} dev ${ingressUplink} nud permanent`,
      `route replace default via ${gateway} dev ${ingressUplink} onlink`,
    ],
    // The kernel adds this FDB entry when the MAC is set, but deletes it along with a port that has the same MAC.
    bridgeLines: [`fdb replace ${macs.node} dev ${networkBridge} self permanent`],
    isNew,
  };
}
