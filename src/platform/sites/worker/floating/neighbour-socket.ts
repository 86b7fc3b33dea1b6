import { close } from "node:fs";
import koffi from "koffi";
import { familyOf } from "../../../../base/cidr.ts";
import { systemError } from "../../../../base/kernel/linux.ts";
import {
  buildPacket,
  type Claim,
  multicastGroupOf,
  neighbourAdvertisement,
  type PacketKind,
  parseClaim,
} from "./packets.ts";

// Node.js has no sockets for ARP or ICMPv6. The numbers are those of packet(7), ipv6(7) and socket(7).
const domains = { packet: 17, ipv6: 10 };
const types = { datagram: 2, raw: 3 };
const nonblockingCloexec = 0x800 | 0x80000;
const arp = 0x0806;
const icmpv6 = 58;
/** The level and name of each option for setsockopt(2). */
const options = {
  bindToIndex: [1, 62],
  multicastHops: [41, 18],
  multicastLoop: [41, 19],
  blockedTypes: [icmpv6, 1],
} as const;
/** The most packets that one call of `readClaims` reads. The rest stay queued for the next call. */
const readsMax = 500;

const libc = koffi.load(null);
const sysSocket = libc.func("int socket(int domain, int type, int protocol)");
const sysBind = libc.func("int bind(int fd, const void *address, uint32_t length)");
const sysSetsockopt = libc.func(
  "int setsockopt(int fd, int level, int name, const int *value, uint32_t length)",
);
const sysSendto = libc.func(
  "long sendto(int fd, const void *data, size_t size, int flags, const void *to, uint32_t length)",
);
const sysRecv = libc.func("long recv(int fd, void *data, size_t size, int flags)");

/** A non-blocking socket that sends and receives ARP or neighbour discovery packets for one address on one link. */
export class NeighbourSocket {
  readonly linkIndex: number;
  readonly #ip: string;
  readonly #fd: number;

  /** Throws INTERNAL. */
  constructor(ip: string, linkIndex: number) {
    this.#ip = ip;
    this.linkIndex = linkIndex;
    const isArp = familyOf(ip) === 4;
    this.#fd = isArp
      ? sysSocket(domains.packet, types.datagram | nonblockingCloexec, 0)
      : sysSocket(domains.ipv6, types.raw | nonblockingCloexec, icmpv6);
    if (this.#fd < 0) throw systemError("open a socket for announcements", koffi.errno());
    if (isArp) {
      const link = this.#destination("probe");
      sysBind(this.#fd, link, link.length);
      return;
    }
    const set = (name: keyof typeof options, ...values: number[]) =>
      sysSetsockopt(this.#fd, ...options[name], values, 4 * values.length);
    // ICMP6_FILTER is a 256-bit mask of blocked types. Block all but neighbour advertisements.
    const blocked = new Array<number>(8).fill(-1);
    blocked[neighbourAdvertisement >> 5] = ~(1 << (neighbourAdvertisement & 31));
    set("blockedTypes", ...blocked);
    set("bindToIndex", linkIndex);
    set("multicastHops", 255); // Neighbours ignore packets that may have passed a router.
    set("multicastLoop", 0);
  }

  /** Send errors are ignored, like packet loss on the link. */
  send(kind: PacketKind, mac: string): void {
    const [packet, to] = [buildPacket(kind, this.#ip, mac), this.#destination(kind)];
    sysSendto(this.#fd, packet, packet.length, 0, to, to.length);
  }

  /** The claims to the address that have arrived since the last call. */
  readClaims(): Claim[] {
    const found: Claim[] = [];
    const packet = Buffer.alloc(64);
    for (let reads = 0; reads < readsMax; reads += 1) {
      const length: number = sysRecv(this.#fd, packet, packet.length, 0);
      if (length < 0) break;
      const claim = parseClaim(packet.subarray(0, length), this.#ip);
      if (claim !== undefined) found.push(claim);
    }
    return found;
  }

  close(): void {
    // The kernel takes tens of milliseconds to close a packet socket.
    close(this.#fd, () => {});
  }

  /** A sockaddr_ll for a broadcast, or a sockaddr_in6. */
  #destination(kind: PacketKind): Buffer {
    const to = Buffer.alloc(28);
    if (familyOf(this.#ip) === 4) {
      to.writeUInt16LE(domains.packet, 0); // sll_family
      to.writeUInt16BE(arp, 2); // sll_protocol
      to.writeUInt32LE(this.linkIndex, 4); // sll_ifindex
      to.writeUInt8(6, 11); // sll_halen
      return to.fill(0xff, 12, 18); // sll_addr
    }
    to.writeUInt16LE(domains.ipv6, 0); // sin6_family
    multicastGroupOf(kind, this.#ip).copy(to, 8); // sin6_addr
    to.writeUInt32LE(this.linkIndex, 24); // sin6_scope_id
    return to;
  }
}
