import { bigIntToIp, familyOf, type IpFamily, ipToBigInt } from "../../base/cidr.ts";
import type { Chain } from "../kernel/plan-table.ts";

/** The bridge-side veth of a container, and the source addresses that the container may use. */
export interface BridgePort {
  readonly link: string;
  readonly mac: string;
  /** Of both families, without prefix lengths. At least one is IPv4. */
  readonly addresses: readonly string[];
  /** Whether the container may send with any source, as routers, VPNs and holders of floating addresses do. */
  readonly isRouter: boolean;
  /** Whether the container must not reach the cloud's metadata service. */
  readonly blocksMetadata?: boolean;
}

/** EtherTypes of IPv4, IPv6 and ARP, and of the two VLAN tags that could be used to smuggle them. */
const checkedProtocols = "0x0800, 0x86dd, 0x0806, 0x8100, 0x88a8";
/** The target address field of a neighbour advertisement, as a raw offset: nft has a name for it only since 1.0.9. */
const advertisedAddress = "@th,64,128";

/**
 * The anti-spoofing chains (family `bridge`), which drop frames that these ports send with a foreign source address.
 */
export function planSourceRules(ports: readonly BridgePort[]): readonly Chain[] {
  const owned = (family: IpFamily) =>
    ports.flatMap(({ link, mac, addresses }) =>
      addresses.filter((ip) => familyOf(ip) === family).map((ip) => ({ link, mac, ip })),
    );
  const [ipv4, ipv6] = [owned(4), owned(6)];
  const setOf = (entries: typeof ipv4) =>
    `{ ${entries.map(({ link, mac, ip }) => `"${link}" . ${mac} . ${ip}`).join(", ")} }`;
  const links = `{ ${ports.map(({ link }) => `"${link}"`).join(", ")} }`;
  return [
    {
      name: "advertisements",
      rules: [
        ...ipv6.map(
          ({ link, ip }) =>
            `iifname "${link}" ${advertisedAddress} 0x${ipToBigInt(ip).toString(16)} return`,
        ),
        "drop",
      ],
    },
    {
      name: "sources",
      hook: "type filter hook prerouting priority -300",
      rules: [
        // Most frames need no other rule.
        `iifname . ether saddr . ip saddr ${setOf(ipv4)} accept`,
        `iifname ${links} goto others`,
      ],
    },
    {
      name: "others",
      rules: [
        `iifname . ether saddr != { ${ports.map(({ link, mac }) => `"${link}" . ${mac}`).join(", ")} } drop`,
        "icmpv6 type { nd-router-advert, nd-redirect } drop",
        "icmpv6 type nd-neighbor-advert jump advertisements",
        ...(ipv6.length === 0 ? [] : [`iifname . ether saddr . ip6 saddr ${setOf(ipv6)} accept`]),
        `iifname . arp saddr ether . arp saddr ip ${setOf(ipv4)} accept`,
        // Duplicate address probes and DHCP requests use the unspecified source address, so they cannot spoof anyone.
        "arp saddr ip 0.0.0.0 accept",
        "ip saddr 0.0.0.0 ip daddr 255.255.255.255 accept",
        "ip6 saddr :: accept",
        `meta protocol { ${checkedProtocols} } drop`,
      ],
    },
    {
      // Frames for the addresses that IEEE 802.1D reserves skip the hook above, and a bridge learns from them too.
      name: "reserved",
      hook: "type filter hook input priority -300",
      rules: [`ether daddr 01:80:c2:00:00:00-01:80:c2:00:00:0f iifname ${links} drop`],
    },
  ];
}

/**
 * The line for `ip -batch` that makes a bridge treat LLDP like other frames; by default, LLDP frames skip all rules.
 * Bit 14 of the mask selects LLDP's group address, 01:80:c2:00:00:0e.
 */
export function filterLldpLine(bridge: string): string {
  return `link set ${bridge} type bridge group_fwd_mask 0x4000`;
}

/** The link-local IPv6 address that Linux derives from a MAC address (RFC 4291, appendix A). */
export function linkLocalOf(mac: string): string {
  const hex = mac.replaceAll(":", "");
  const universalBit = 1n << 57n;
  return bigIntToIp(
    BigInt(`0xfe80000000000000${hex.slice(0, 6)}fffe${hex.slice(6)}`) ^ universalBit,
    6,
  );
}
