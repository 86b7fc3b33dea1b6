import { bigIntToIp, familyOf, ipToBigInt, parseCidr } from "../../base/cidr.ts";
import type { Chain } from "../kernel/plan-table.ts";

export interface MetadataOptions {
  /** The addresses of the cloud's metadata service. Without any, nothing is blocked. */
  readonly metadataAddresses?: readonly string[] | undefined;
}

/** The metadata services of the common clouds. */
export const defaultMetadataAddresses: readonly string[] = [
  "169.254.169.254", // nearly all clouds
  "fd00:ec2::254", // AWS
  "fd20:ce::254", // Google Cloud
  "168.63.129.16", // Azure's WireServer
  "fd00:c1::a9fe:a9fe", // Oracle Cloud
  "fe80::a9fe:a9fe", // OpenStack and Linode
  "fd00:a9fe:a9fe::1", // Linode
  "169.254.42.42", // Scaleway
  "fd00:42::42", // Scaleway
  "100.100.100.200", // Alibaba Cloud
  "169.254.0.23", // Tencent Cloud
];

/** A NAT64 gateway leads from this prefix to every IPv4 address (RFC 6052). */
const nat64Prefix = parseCidr("64:ff9b::/96").first;

/** Only a bridge knows a packet's port, but not every kernel can reject there, so this mark passes it on to the host. */
const mark = "0x21000000";

const verdicts: Chain = {
  name: "verdicts",
  rules: [
    // Clouds send the health checks of their load balancers from these addresses, and serve DNS and NTP at them.
    "ct direction reply accept",
    "meta l4proto { tcp, udp } th dport 53 accept",
    "udp dport 123 accept",
    "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept",
    "meta l4proto tcp reject with tcp reset",
    "reject",
  ],
};

/** The chain (family `bridge`) that marks what these bridge ports send to the metadata service. */
export function planMetadataMarks(links: readonly string[], addresses: readonly string[]): Chain[] {
  if (links.length === 0 || addresses.length === 0) return [];
  const ports = `iifname { ${links.map((link) => `"${link}"`).join(", ")} }`;
  return [
    {
      name: "metadata",
      hook: "type filter hook prerouting priority -290",
      rules: destinations(addresses).map((match) => `${match} ${ports} meta mark set ${mark}`),
    },
  ];
}

/**
 * The chains (family `inet`) in the host's namespace that reject marked packets. They run after connection tracking, and
 * before other programs' rules can change the mark or the destination.
 */
export const markedPacketRules: readonly Chain[] = [
  verdicts,
  {
    name: "marked",
    hook: "type filter hook prerouting priority -190",
    rules: [`meta mark ${mark} meta mark set 0 goto verdicts`],
  },
];

/** The chains (family `inet`) in a container's namespace, for macvlan and ipvlan links, which bypass the host's rules. */
export function planMetadataOutput(addresses: readonly string[]): Chain[] {
  const rules = destinations(addresses).map((match) => `${match} goto verdicts`);
  return [verdicts, { name: "metadata", hook: "type filter hook output priority 0", rules }];
}

function destinations(addresses: readonly string[]): string[] {
  const ipv4 = addresses.filter((ip) => familyOf(ip) === 4);
  const ipv6 = [
    ...addresses.filter((ip) => familyOf(ip) === 6),
    ...ipv4.map((ip) => bigIntToIp(nat64Prefix + ipToBigInt(ip), 6)),
  ];
  return Object.entries({ ip: ipv4, ip6: ipv6 })
    .filter(([, ips]) => ips.length > 0)
    .map(([header, ips]) => `${header} daddr { ${ips.join(", ")} }`);
}
