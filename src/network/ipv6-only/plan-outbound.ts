import { bigIntToIp, ipToBigInt, parseCidr } from "../../base/cidr.ts";
import { routerAddress } from "../kernel/ipv6-links.ts";
import type { Chain } from "../kernel/plan-table.ts";

/**
 * A part of the range for benchmarks (RFC 5180), which is never routed. With a unique local source address, glibc, musl
 * and Go would try the unreachable IPv4 addresses of a name first (RFC 6724, section 6, rule 5).
 */
export const outboundSubnet = "2001:2:0:736b::/96";
/** Above the kernel's default of 1024, so that the default route of a network with IPv6 takes precedence. */
const routeMetric = 2048;

/** The link by which a container reaches the outside. */
export interface OutboundLink {
  readonly namespacePath: string;
  /** The name of the link in the container. */
  readonly link: string;
  /** The bridge in the host's namespace. */
  readonly bridge: string;
  /** The container's IPv4 address on that bridge. */
  readonly address: string;
}

/** The outbound address of the container with this IPv4 address. The bridges of a host never share an IPv4 address. */
export function outboundAddress(ipv4: string): string {
  return bigIntToIp(parseCidr(outboundSubnet).first + ipToBigInt(ipv4), 6);
}

/** The chains in the host's namespace. They masquerade outbound addresses, and forward only replies to them. */
export const outboundRules: readonly Chain[] = [
  {
    name: "source",
    hook: "type nat hook postrouting priority 100",
    rules: [`ip6 saddr ${outboundSubnet} masquerade`],
  },
  {
    name: "wall",
    hook: "type filter hook forward priority 0",
    rules: [
      `ip6 daddr ${outboundSubnet} ct state established,related accept`,
      `ip6 daddr ${outboundSubnet} drop`,
    ],
  },
];

/** The line for `ip -batch` in the host's namespace that leads replies to the container. */
export function planReturnRoute({ address, bridge }: OutboundLink): string {
  return `route replace ${outboundAddress(address)}/128 dev ${bridge}`;
}

/** The lines for `ip -batch` in the container's namespace. The address comes last, because it marks the link as done. */
export function planAddition({ address, link }: OutboundLink): readonly string[] {
  return [
    `route replace ::/0 via ${routerAddress} dev ${link} metric ${routeMetric}`,
    `addr replace ${outboundAddress(address)}/128 dev ${link} nodad`,
  ];
}

/** The lines that undo `planAddition`. */
export function planRemoval({
  address,
  link,
}: Pick<OutboundLink, "address" | "link">): readonly string[] {
  return [
    `addr del ${outboundAddress(address)}/128 dev ${link}`,
    `route del ::/0 via ${routerAddress} dev ${link} metric ${routeMetric}`,
  ];
}
