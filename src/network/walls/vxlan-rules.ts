import { familyOf, type IpFamily } from "../../base/cidr.ts";
import type { Chain } from "../kernel/plan-table.ts";

/** Where the nodes of a swarm receive the traffic of its networks. */
export interface DataPath {
  readonly vxlanPort: number;
  /** 0 while this node is on no encrypted network. */
  readonly wireguardPort: number;
  /** The data path addresses of the nodes that this one knows, sorted. */
  readonly nodes: readonly string[];
}

/** A VXLAN device chooses its source ports from the ephemeral ones, which lie above these. */
const containerPorts = "1-1023";

/**
 * Pure: the chains in the host's namespace that keep containers away from the nodes' VXLAN port. `links` are patterns
 * for the names of the links to containers. `isRouted` says whether the host forwards their packets of this family.
 *
 * No node knows all addresses of the others, and containers may speak VXLAN with hosts outside the swarm. Whatever they
 * send to that port therefore gets a low source port, which every node refuses.
 */
export function planVxlanRules(
  { vxlanPort, wireguardPort, nodes }: DataPath,
  links: readonly string[],
  family: IpFamily,
  isRouted: boolean,
): readonly Chain[] {
  const fromContainers = (rest: string) =>
    links.map((link) => `udp dport ${vxlanPort} iifname "${link}" ${rest}`);
  const known = nodes.filter((address) => familyOf(address) === family);
  const toNodes = `${family === 4 ? "ip" : "ip6"} daddr { ${known.join(", ")} }`;
  const received = {
    name: "received",
    hook: "type filter hook input priority -10",
    rules: [`udp dport ${vxlanPort} udp sport 0-1023 drop`, ...fromContainers("drop")],
  };
  if (!isRouted) return [received];
  // The replies to a flow that is masqueraded with the node's own port would be its traffic from other nodes.
  const borrows = (port: number) => `udp sport ${port} ct direction original ct status snat`;
  return [
    received,
    {
      name: "source",
      hook: "type nat hook postrouting priority 90",
      rules: fromContainers(`masquerade to :${containerPorts}`),
    },
    {
      name: "sent",
      hook: "type filter hook postrouting priority 110",
      rules: [
        // Such packets are not masqueraded.
        ...fromContainers("ct state invalid,untracked drop"),
        // Nodes of earlier versions accept every source port.
        ...(known.length === 0 ? [] : fromContainers(`${toNodes} drop`)),
        `${borrows(vxlanPort)} drop`,
        // VPNs in containers use the same port with their own peers.
        ...(known.length === 0 || wireguardPort === 0
          ? []
          : [`${borrows(wireguardPort)} ${toNodes} drop`]),
      ],
    },
  ];
}
