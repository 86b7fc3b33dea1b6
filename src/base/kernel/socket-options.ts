import type { Server, Socket } from "node:net";
import koffi from "koffi";

// Socket options that Node does not offer, from socket(7) and tcp(7).

const solSocket = 1;
const solPacket = 263;
const ipprotoIp = 0;
const ipprotoTcp = 6;
const ipprotoIpv6 = 41;
const soBindToDevice = 25;
const tcpInfo = 11;
const tcpSynSent = 2;

/** The level and the number of each option. */
const options = {
  SO_REUSEADDR: [solSocket, 2],
  SO_KEEPALIVE: [solSocket, 9],
  SO_ACCEPTCONN: [solSocket, 30],
  SO_BINDTOIFINDEX: [solSocket, 62],
  IP_RECVERR: [ipprotoIp, 11],
  IPV6_RECVERR: [ipprotoIpv6, 25],
  IP_FREEBIND: [ipprotoIp, 15],
  IPV6_V6ONLY: [ipprotoIpv6, 26],
  SO_RCVBUFFORCE: [solSocket, 33],
  PACKET_IGNORE_OUTGOING: [solPacket, 23],
  TCP_KEEPIDLE: [ipprotoTcp, 4],
  TCP_KEEPINTVL: [ipprotoTcp, 5],
  TCP_USER_TIMEOUT: [ipprotoTcp, 18],
} as const;

/** Offsets in `struct tcp_info` of linux/tcp.h. */
const tcpInfoOffsets = { state: 0, retransmits: 2, probes: 3, lastData: 52, lastAck: 56, end: 60 };

const libc = koffi.load(null);
const sysSetsockopt = libc.func(
  "int setsockopt(int fd, int level, int name, const int *value, uint32_t length)",
);
const sysSetsockoptText = libc.func(
  "int setsockopt(int fd, int level, int name, const char *value, uint32_t length)",
);
const sysGetsockopt = libc.func(
  "int getsockopt(int fd, int level, int name, uint8_t *value, uint32_t *length)",
);

/** What the kernel knows about the other end of a connection. */
export interface TcpInfo {
  readonly isConnecting: boolean;
  /** The time since the last packet arrived. */
  readonly quietMs: number;
  /** The number of keepalive probes and retransmissions that have no answer yet. */
  readonly unanswered: number;
}

/** The file descriptor of a socket, or a negative number if it is not open. */
export function descriptorOf(socket: Server | Socket): number {
  return (socket as { _handle?: { fd?: number } })._handle?.fd ?? -1;
}

/** Does nothing if the socket is not open. */
export function setSocketOption(fd: number, option: keyof typeof options, value: number): void {
  sysSetsockopt(fd, ...options[option], [value], 4);
}

/** Binds a socket to an interface of its own namespace, by name or index. Does nothing if there is no such interface. */
export function bindToInterface(fd: number, link: string): void {
  if (/^\d+$/.test(link)) setSocketOption(fd, "SO_BINDTOIFINDEX", Number(link));
  else sysSetsockoptText(fd, solSocket, soBindToDevice, link, Buffer.byteLength(link));
}

/** Returns 0 if the file is no socket. */
export function readSocketOption(fd: number, option: keyof typeof options): number {
  const value = Buffer.alloc(4);
  sysGetsockopt(fd, ...options[option], value, [value.length]);
  return value.readInt32LE();
}

/** Returns undefined if the socket is not open. */
export function readTcpInfo(fd: number): TcpInfo | undefined {
  const info = Buffer.allocUnsafe(tcpInfoOffsets.end);
  if (sysGetsockopt(fd, ipprotoTcp, tcpInfo, info, [info.length]) !== 0) return undefined;
  return {
    isConnecting: info.readUInt8(tcpInfoOffsets.state) === tcpSynSent,
    quietMs: Math.min(
      info.readUInt32LE(tcpInfoOffsets.lastData),
      info.readUInt32LE(tcpInfoOffsets.lastAck),
    ),
    unanswered: info.readUInt8(tcpInfoOffsets.retransmits) + info.readUInt8(tcpInfoOffsets.probes),
  };
}
