import { familyOf, type IpFamily } from "../../base/cidr.ts";
import { formatSubnet, isLoopback, parseSubnet } from "../../base/ip.ts";
import type { AddressedLink } from "../kernel/link-info.ts";
import type { Packet } from "./verdicts.ts";

/** The address and ports on which this node accepts traffic from other nodes. Zero and "" stand for none. */
export interface ClusterTraffic {
  /** The address by which other nodes reach this node. */
  readonly address: string;
  /** TCP port of this manager. */
  readonly managerPort: number;
  /** TCP port on which this worker serves images. */
  readonly imagePort?: number;
  /** UDP port of overlay networks. */
  readonly vxlanPort: number;
  /** UDP port of encrypted networks, while this node is on one. */
  readonly wireguardPort?: number;
  /** Whether the swarm encrypts all its networks, so that nothing arrives at `vxlanPort`. */
  readonly isAllEncrypted?: boolean;
  /** TCP ports on which the proxy serves routes. */
  readonly sitePorts?: readonly number[];
}

export interface ExpectedInput {
  readonly links: readonly AddressedLink[];
  /** Name of the link by which packets leave the host; "" without one. */
  readonly outgoing: string;
  /** The address family of traffic with the outside; IPv4 if absent. */
  readonly family?: IpFamily;
  /** Name of the containers' egress bridge. */
  readonly bridge: string;
  readonly traffic: ClusterTraffic;
}

/** The first packets of connections that the host's firewall must accept for Skep to work. */
export function expectedPackets(input: ExpectedInput): readonly Packet[] {
  const { links, outgoing, family = 4, bridge, traffic } = input;
  const { address, managerPort, imagePort = 0, vxlanPort, wireguardPort = 0 } = traffic;
  // A node behind NAT does not have this address; its traffic arrives by the default route's link.
  const from = linkOf(links, address)?.ifname ?? outgoing;
  const isAlone = address === "" || isLoopback(address) || from === "";
  const clusterPackets: Packet[] = [
    { protocol: "tcp", port: managerPort, from },
    { protocol: "udp", port: traffic.isAllEncrypted ? 0 : vxlanPort, from },
    { protocol: "udp", port: wireguardPort, from },
    { protocol: "tcp", port: imagePort, from, carriesImages: true },
  ];
  const used = isAlone ? [] : clusterPackets.filter(({ port }) => port !== 0);
  const packets = inFamily(familyOf(address), used);
  if (outgoing === "") return packets;
  const sitePackets = (traffic.sitePorts ?? []).map(
    (port): Packet => ({ protocol: "tcp", port, from: outgoing, carriesSites: true }),
  );
  // An HTTPS connection serves as a sample of the containers' outbound traffic.
  const outboundSample: Packet = { protocol: "tcp", port: 443, from: bridge, to: outgoing };
  return [...packets, ...inFamily(family, [...sitePackets, outboundSample])];
}

/** A route in the output of `ip -j route show`. */
export interface HostRoute {
  readonly dst?: string;
  readonly dev?: string;
}

/**
 * The link by which packets leave this host: that of its default route or, without one, of the first other route.
 * Links in `internal` lead to containers only.
 */
export function outgoingLink(routes: readonly HostRoute[], internal: readonly string[]): string {
  const outward = routes.filter(
    ({ dev }) => dev !== undefined && !["lo", ...internal].includes(dev),
  );
  return (outward.find(({ dst }) => dst === "default") ?? outward[0])?.dev ?? "";
}

/** The subnet (CIDR) of a host's address; "" for IPv6, and for a /32, as many clouds assign them. */
export function localSubnetOf(links: readonly AddressedLink[], address: string): string {
  const info = linkOf(links, address)?.addr_info?.find(({ local }) => local === address);
  const prefix = info?.prefixlen ?? 32;
  return prefix >= 32 || address.includes(":")
    ? ""
    : formatSubnet(parseSubnet(`${address}/${prefix}`));
}

function inFamily(family: IpFamily, packets: readonly Packet[]): readonly Packet[] {
  return family === 6 ? packets.map((packet) => ({ ...packet, family })) : packets;
}

function linkOf(links: readonly AddressedLink[], address: string): AddressedLink | undefined {
  return links.find(({ addr_info }) => addr_info?.some(({ local }) => local === address));
}
