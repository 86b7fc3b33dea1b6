import { closeSync } from "node:fs";
import koffi from "koffi";
import { ClusterError } from "../errors.ts";

// Node.js has no sockets for ICMP. The numbers are those of RFC 792, RFC 4443, ip(7) and ipv6(7).
const families = {
  4: {
    domain: 2,
    protocol: 1,
    request: 8,
    reply: 0,
    headerBytes: 20, // of the IP header
    addressAt: 4, // offset of the address in struct sockaddr_in
    level: 0, // of the socket option below
    mtuDiscover: 10,
  },
  6: {
    domain: 10,
    protocol: 58,
    request: 128,
    reply: 129,
    headerBytes: 40,
    addressAt: 8,
    level: 41,
    mtuDiscover: 23,
  },
} as const;
const rawNonblockingCloexec = 3 | 0x800 | 0x80000;
/** IP_PMTUDISC_PROBE forbids fragments, and ignores the path MTU that the kernel has learnt. */
const mtuProbe = 3;
/** SIOCGSTAMP reads when the last packet arrived, so a busy event loop does not add to a round trip. */
const arrivalTime = 0x8906;
const solSocket = 1;
/** SO_SNDBUFFORCE and SO_RCVBUFFORCE, which may exceed the system's limits. */
const forcedBuffers = { send: 32, receive: 33 };
const bufferBytes = 4 * 1024 * 1024;
/** The most packets that one call of `read` takes. */
const readsMax = 1000;

const libc = koffi.load(null);
const sysSocket = libc.func("int socket(int domain, int type, int protocol)");
const sysSetsockopt = libc.func(
  "int setsockopt(int fd, int level, int name, const int *value, uint32_t length)",
);
const sysSendto = libc.func(
  "long sendto(int fd, const void *data, size_t size, int flags, const void *to, uint32_t length)",
);
const sysRecv = libc.func("long recv(int fd, void *data, size_t size, int flags)");
const sysIoctl = libc.func("int ioctl(int fd, unsigned long request, _Out_ long *time)");
const gettimeofday = libc.func("int gettimeofday(_Out_ long *time, void *zone)");
const inetPton = libc.func("int inet_pton(int domain, const char *text, void *address)");

export interface EchoReply {
  readonly sequence: number;
  readonly arrivalMs: number;
}

/** A raw socket for echo requests in the current network namespace. No call blocks. Times are in milliseconds. */
export class EchoSocket {
  readonly #family: (typeof families)[4 | 6];
  readonly #fd: number;
  readonly #id: number;

  /** `id` is the 16-bit ICMP identifier, which distinguishes our replies from those meant for other programs. */
  constructor(version: 4 | 6, id: number) {
    this.#family = families[version];
    this.#id = id;
    const { domain, protocol, level, mtuDiscover } = this.#family;
    this.#fd = sysSocket(domain, rawNonblockingCloexec, protocol);
    if (this.#fd < 0)
      throw new ClusterError("INTERNAL", `cannot open a socket for ICMP: errno ${koffi.errno()}`);
    sysSetsockopt(this.#fd, level, mtuDiscover, [mtuProbe], 4);
    for (const name of Object.values(forcedBuffers))
      sysSetsockopt(this.#fd, solSocket, name, [bufferBytes], 4);
    this.#arrivalMs(); // The first call enables packet timestamps.
  }

  /** Sends an echo request as an IP packet of this size. Returns the send time, or undefined if the kernel refuses. */
  send(ip: string, sequence: number, packetBytes: number): number | undefined {
    const { domain, request, headerBytes, addressAt } = this.#family;
    const to = Buffer.alloc(28); // the size of struct sockaddr_in6
    to.writeUInt16LE(domain);
    if (inetPton(domain, ip, to.subarray(addressAt)) !== 1) return undefined;
    const message = Buffer.alloc(packetBytes - headerBytes);
    // The payload is all zeros, so only the header affects the checksum. For IPv6 the kernel computes the checksum.
    const sum = ((request << 8) + this.#id + sequence) % 0xffff || 0xffff; // ones' complement sum
    message.writeUInt8(request, 0);
    message.writeUInt16BE(0xffff - sum, 2);
    message.writeUInt16BE(this.#id, 4);
    message.writeUInt16BE(sequence, 6);
    const sentMs = readTime((time) => gettimeofday(time, null));
    return sysSendto(this.#fd, message, message.length, 0, to, to.length) < 0 ? undefined : sentMs;
  }

  /** The replies that have arrived since the last call. Unless `isDrained`, more are waiting for the next call. */
  read(): { replies: EchoReply[]; isDrained: boolean } {
    const replies: EchoReply[] = [];
    const packet = Buffer.alloc(128);
    for (let reads = 0; reads < readsMax; reads += 1) {
      const length: number = sysRecv(this.#fd, packet, packet.length, 0);
      if (length < 0) return { replies, isDrained: true };
      // Skip the IP header, which only IPv4 raw sockets include. Its length is in the low four bits, in 32-bit words.
      const offset = this.#family === families[4] ? (packet.readUInt8(0) & 15) * 4 : 0;
      // The ICMP header has 8 bytes: type (1), code (1), checksum (2), identifier (2), sequence (2).
      if (length < offset + 8 || packet[offset] !== this.#family.reply) continue;
      if (packet.readUInt16BE(offset + 4) !== this.#id) continue;
      replies.push({ sequence: packet.readUInt16BE(offset + 6), arrivalMs: this.#arrivalMs() });
    }
    return { replies, isDrained: false };
  }

  close(): void {
    closeSync(this.#fd);
  }

  #arrivalMs(): number {
    return readTime((time) => sysIoctl(this.#fd, arrivalTime, time));
  }
}

function readTime(fill: (time: [seconds: number, microseconds: number]) => void): number {
  const time: [number, number] = [0, 0];
  fill(time);
  return time[0] * 1000 + time[1] / 1000;
}
