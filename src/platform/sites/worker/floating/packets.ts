import { bigIntToIp, familyOf, ipToBigInt, ipToBytes } from "../../../../base/cidr.ts";

// The packets of ARP (RFC 826 and 5227) and of neighbour discovery (RFC 4861). All functions are pure.

/** A probe asks who has an address, without updating neighbour caches. An announcement points them at its sender. */
export type PacketKind = "probe" | "announcement";

/** A received packet whose sender claims to own the address. */
export interface Claim {
  readonly mac: string;
  readonly isAnnouncement: boolean;
}

export const neighbourAdvertisement = 136;
const neighbourSolicitation = 135;
const solicitedFlag = 0x40;
const overrideFlag = 0x20;
const linkOption = { source: 1, target: 2 };
/** ARP header: hardware type Ethernet, protocol IPv4, address lengths 6 and 4, operation "request". */
const arpHead = Buffer.from([0, 1, 8, 0, 6, 4, 0, 1]);

/** The kernel adds the headers below ARP or ICMPv6, and the checksum. */
export function buildPacket(kind: PacketKind, ip: string, mac: string): Buffer {
  const [target, sender] = [ipToBytes(ip), Buffer.from(mac.replaceAll(":", ""), "hex")];
  const isProbe = kind === "probe";
  if (familyOf(ip) === 4) {
    const source = isProbe ? Buffer.alloc(4) : target;
    return Buffer.concat([arpHead, sender, source, Buffer.alloc(6), target]);
  }
  const head = Buffer.alloc(8);
  head[0] = isProbe ? neighbourSolicitation : neighbourAdvertisement;
  head[4] = isProbe ? 0 : overrideFlag;
  const option = Buffer.from([isProbe ? linkOption.source : linkOption.target, 1]);
  return Buffer.concat([head, target, option, sender]);
}

/** The multicast group for a packet: all nodes for an announcement, the solicited-node group of `ip` for a probe. */
export function multicastGroupOf(kind: PacketKind, ip: string): Buffer {
  if (kind === "announcement") return ipToBytes("ff02::1");
  return ipToBytes(bigIntToIp(ipToBigInt("ff02::1:ff00:0") | (ipToBigInt(ip) & 0xffffffn), 6));
}

/** Returns undefined unless the packet's sender claims `ip`. */
export function parseClaim(packet: Buffer, ip: string): Claim | undefined {
  const ipBytes = ipToBytes(ip);
  const hasIpAt = (at: number) => packet.subarray(at, at + ipBytes.length).equals(ipBytes);
  const macAt = (at: number) => packet.toString("hex", at, at + 6).replace(/..(?!$)/g, "$&:");
  if (familyOf(ip) === 4) {
    // ARP offsets: sender MAC at 8, sender IP at 14, target IP at 24.
    return hasIpAt(14) ? { mac: macAt(8), isAnnouncement: hasIpAt(24) } : undefined;
  }
  // Advertisement offsets: flags at 4, target IP at 8, option type at 24, MAC at 26.
  if (packet[0] !== neighbourAdvertisement || !hasIpAt(8)) return undefined;
  if (packet.length < 32 || packet[24] !== linkOption.target) return undefined;
  return { mac: macAt(26), isAnnouncement: (packet.readUInt8(4) & solicitedFlag) === 0 };
}
