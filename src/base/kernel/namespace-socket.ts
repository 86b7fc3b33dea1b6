import { closeSync } from "node:fs";
import koffi from "koffi";
import { familyOf, ipToBigInt } from "../cidr.ts";
import { ipToNumber } from "../ip.ts";
import { inNetworkNamespace, systemError } from "./linux.ts";
import { readSocketOption, setSocketOption } from "./socket-options.ts";

// A socket belongs to the namespace in which it was created, so that one process can serve several namespaces.

const afInet = 2;
const afInet6 = 10;
const afNetlink = 16;
const netlinkRoute = 0;
const netlinkNetfilter = 12;
const sockStream = 1;
const sockDatagram = 2;
const sockNonblock = 0x800;
const sockCloexec = 0x80000;
const shutBoth = 2;
const sockaddrInBytes = 16;

const libc = koffi.load(null);
const sysSocket = libc.func("int socket(int domain, int type, int protocol)");
const sysGetsockname = libc.func("int getsockname(int fd, uint8_t *address, uint32_t *length)");
const sysBind = libc.func("int bind(int fd, const uint8_t *address, uint32_t length)");
const sysListen = libc.func("int listen(int fd, int backlog)");
const sysDup = libc.func("int dup(int fd)");
const sysSendto = libc.func(
  "long sendto(int fd, const uint8_t *data, size_t size, int flags, const uint8_t *address, uint32_t length)",
);
const sysShutdown = libc.func("int shutdown(int fd, int how)");

/**
 * Creates and binds an IPv4 socket in the network namespace at `path`, which takes about 0.2 ms. The caller passes the
 * file descriptor to `dgram` (`bind({ fd })`) or `net` (`listen({ fd })`), or closes it. Throws INTERNAL with the name
 * of the errno.
 */
export function bindInNamespace(
  path: string,
  kind: "udp" | "tcp",
  ip: string,
  port: number,
): number {
  const fd = socketInNamespace(path, kind, 4);
  // Allows a new server to bind while connections of the previous one are still closing.
  if (kind === "tcp") setSocketOption(fd, "SO_REUSEADDR", 1);
  if (sysBind(fd, socketAddress(ip, port), sockaddrInBytes) !== 0) {
    const error = systemError(`bind ${kind} ${ip}:${port} in ${path}`);
    closeSync(fd);
    throw error;
  }
  return fd;
}

/** Creates an unbound socket in the network namespace at `path`, or else in the host's. The caller owns the file descriptor. */
export function socketInNamespace(
  path: string | undefined,
  kind: "udp" | "tcp",
  family: 4 | 6,
): number {
  return openSocket(
    path,
    family === 4 ? afInet : afInet6,
    kind === "udp" ? sockDatagram : sockStream,
    0,
  );
}

/**
 * Binds a TCP socket and starts listening. The address need not be assigned to the host yet. Does not throw; check the
 * result with `isListening`.
 */
export function listenOn(fd: number, ip: string, port: number): void {
  const address = familyOf(ip) === 4 ? socketAddress(ip, port) : socketAddress6(ip, port);
  setSocketOption(fd, "SO_REUSEADDR", 1);
  setSocketOption(fd, "IP_FREEBIND", 1);
  setSocketOption(fd, "IPV6_V6ONLY", 1);
  // The kernel caps the backlog at its own limit.
  if (sysBind(fd, address, address.length) === 0) sysListen(fd, 65_535);
}

/** Shuts down a connection for all processes that share the socket. */
export function shutDown(fd: number): void {
  sysShutdown(fd, shutBoth);
}

/** A second file descriptor for the socket, which child processes inherit. The caller closes it. */
export function duplicateSocket(fd: number): number {
  const copy: number = sysDup(fd);
  if (copy < 0) throw systemError("duplicate a socket");
  return copy;
}

/** Sends a datagram from an IPv4 socket, and ignores errors. */
export function sendDatagram(fd: number, data: Buffer, ip: string, port: number): void {
  sysSendto(fd, data, data.length, 0, socketAddress(ip, port), sockaddrInBytes);
}

export function isListening(fd: number): boolean {
  return readSocketOption(fd, "SO_ACCEPTCONN") === 1;
}

/** Creates a netlink socket for the nftables of the network namespace at `path`. The caller closes it. */
export function netfilterSocketIn(path: string): number {
  return openSocket(path, afNetlink, sockDatagram, netlinkNetfilter);
}

/** Creates a blocking netlink socket for the links and routes of the network namespace at `path`. The caller closes it. */
export function routingSocketIn(path: string): number {
  return openSocket(path, afNetlink, sockDatagram, netlinkRoute, sockCloexec);
}

/** The port of a socket that is bound to this IPv4 address; 0 for any other file. */
export function boundPort(fd: number, ip: string): number {
  const address = Buffer.alloc(sockaddrInBytes);
  if (sysGetsockname(fd, address, [address.length]) !== 0) return 0;
  const port = address.readUInt16BE(2);
  return address.equals(socketAddress(ip, port)) ? port : 0;
}

function openSocket(
  path: string | undefined,
  domain: number,
  type: number,
  protocol: number,
  flags = sockNonblock | sockCloexec,
): number {
  const open = () => {
    const fd: number = sysSocket(domain, type | flags, protocol);
    if (fd < 0) throw systemError(`make a socket in ${path ?? "the host's namespace"}`);
    return fd;
  };
  return path === undefined ? open() : inNetworkNamespace(path, open);
}

// struct sockaddr_in: the family is in host order, which is little-endian on all supported platforms, the rest in
// network order.
function socketAddress(ip: string, port: number): Buffer {
  const bytes = Buffer.alloc(sockaddrInBytes);
  bytes.writeUInt16LE(afInet, 0);
  bytes.writeUInt16BE(port, 2);
  bytes.writeUInt32BE(ipToNumber(ip), 4);
  return bytes;
}

// struct sockaddr_in6
function socketAddress6(ip: string, port: number): Buffer {
  const bytes = Buffer.alloc(28);
  bytes.writeUInt16LE(afInet6, 0);
  bytes.writeUInt16BE(port, 2);
  bytes.write(ipToBigInt(ip).toString(16).padStart(32, "0"), 8, "hex");
  return bytes;
}
