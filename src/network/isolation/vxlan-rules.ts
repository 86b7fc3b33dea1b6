import { familyOf, type IpFamily } from "../../base/cidr.ts";
import type { Chain } from "../kernel/plan-table.ts";

/** Where the nodes of a swarm receive the traffic of its networks. */
export interface DataPath {
  readonly vxlanPort: number;
  /** 0 while this node is on no encrypted network. */
  readonly wireguardPort: number;
  /** The data path addresses of the nodes that this one knows, sorted. */
  readonly nodes: readonly string[];
  /** Absent if every host may send into this node's networks. */
  readonly senders?: VxlanSenders;
}

/** Who may send VXLAN packets into which networks. The lists are sorted. */
export interface VxlanSenders {
  /** Addresses and subnets of both families. */
  readonly sources: readonly string[];
  /** Docker and other programs may receive their own networks at the same port, so only these are protected. */
  readonly vnis: readonly number[];
}

/**
 * Source ports that mark packets as coming from a container. Real VXLAN devices use ephemeral ports, above this range.
 */
const containerPorts = "1-1023";

/**
 * The chains in the host's namespace that keep containers away from the nodes' VXLAN port. `links` are patterns
 * for the names of the links to containers. `isRouted` says whether the host forwards their packets of this family.
 *
 * No node knows all addresses of the others, and containers may speak VXLAN with hosts outside the swarm. Whatever they
 * send to that port therefore gets a low source port, which every node refuses.
 */
export function planVxlanRules(
  { vxlanPort, wireguardPort, nodes, senders }: DataPath,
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
    rules: [
      `udp dport ${vxlanPort} udp sport 0-1023 drop`,
      ...fromContainers("drop"),
      ...(senders ? unknownSenderRules(vxlanPort, senders, family) : []),
    ],
  };
  if (!isRouted) return [received];
  // If a container's flow were masqueraded to the node's own port, traffic from other nodes would count as its replies.
  const masqueradedFromPort = (port: number) =>
    `udp sport ${port} ct direction original ct status snat`;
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
        // Invalid and untracked packets skip the masquerading, and would keep their source port.
        ...fromContainers("ct state invalid,untracked drop"),
        // A NAT between the nodes may change the source port, so also drop by destination.
        ...(known.length === 0 ? [] : fromContainers(`${toNodes} drop`)),
        `${masqueradedFromPort(vxlanPort)} drop`,
        // Only towards nodes, because VPNs in containers may use the same port with their own peers.
        ...(known.length === 0 || wireguardPort === 0
          ? []
          : [`${masqueradedFromPort(wireguardPort)} ${toNodes} drop`]),
      ],
    },
  ];
}

function unknownSenderRules(
  port: number,
  { sources, vnis }: VxlanSenders,
  family: IpFamily,
): string[] {
  if (vnis.length === 0) return [];
  const allowed = sources.filter((source) => familyOf(source) === family);
  const saddr = `${family === 4 ? "ip" : "ip6"} saddr`;
  const hosts = allowed.filter((source) => !source.includes("/"));
  const notAllowed = [
    ...(hosts.length === 0 ? [] : [`${saddr} != { ${hosts.join(", ")} }`]),
    // nftables refuses a set whose subnets overlap.
    ...allowed.filter((source) => source.includes("/")).map((subnet) => `${saddr} != ${subnet}`),
  ];
  // Match the 24-bit VNI at bit 96 of the transport header: after 8 bytes of UDP and 4 of VXLAN flags (RFC 7348 §5).
  return [[`udp dport ${port}`, ...notAllowed, `@th,96,24 { ${vnis.join(", ")} } drop`].join(" ")];
}
