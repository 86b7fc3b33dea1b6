import { isIPv4, isIPv6, SocketAddress } from "node:net";
import { invalidArgument } from "./errors.ts";

/** Converts an IPv4 address to an unsigned 32-bit number. Throws INVALID_ARGUMENT for any other text. */
export function ipToNumber(ip: string): number {
  if (!isIPv4(ip)) throw invalidArgument(`"${ip}" is not an IPv4 address`);
  return ip.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
}

export function numberToIp(value: number): string {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join(".");
}

/** An IPv4 network. */
export interface Subnet {
  /** The first address, as a number. */
  readonly base: number;
  readonly prefix: number;
  /** The number of addresses. */
  readonly size: number;
}

/** Parses a subnet. Host bits are ignored, so "10.0.1.5/24" is 10.0.1.0/24. Throws INVALID_ARGUMENT. */
export function parseSubnet(cidr: string): Subnet {
  const [ip = "", prefixText = ""] = cidr.split("/");
  const prefix = Number(prefixText);
  if (!isIPv4(ip) || !/^\d{1,2}$/.test(prefixText) || prefix > 32) {
    throw invalidArgument(`"${cidr}" is not an IPv4 subnet such as 10.0.0.0/24`);
  }
  const size = 2 ** (32 - prefix);
  const base = Math.floor(ipToNumber(ip) / size) * size;
  return { base, prefix, size };
}

export function formatSubnet(subnet: Subnet): string {
  return `${numberToIp(subnet.base)}/${subnet.prefix}`;
}

export function subnetContains(subnet: Subnet, ip: string): boolean {
  const value = ipToNumber(ip);
  return value >= subnet.base && value < subnet.base + subnet.size;
}

export function subnetsOverlap(a: Subnet, b: Subnet): boolean {
  return a.base < b.base + b.size && b.base < a.base + a.size;
}

/** Returns the address without its prefix length: "10.0.1.5" for "10.0.1.5/24". */
export function addressOf(cidr: string): string {
  const slash = cidr.indexOf("/");
  return slash < 0 ? cidr : cidr.slice(0, slash);
}

/** Derives a MAC address from an IPv4 address as Docker does: 02:42, then the four bytes of the address. */
export function macOf(ip: string): string {
  const bytes = addressOf(ip)
    .split(".")
    .map((part) => Number(part).toString(16).padStart(2, "0"));
  return ["02", "42", ...bytes].join(":");
}

/**
 * Splits "host:port" or "[::1]:port". Without a port, the result has `defaultPort`, and an IPv6 address needs no
 * brackets. Throws INVALID_ARGUMENT.
 */
export function splitHostPort(text: string, defaultPort: number): { host: string; port: number } {
  if (isIPv6(text)) return { host: text, port: defaultPort };
  // Groups: host in brackets, plain host, port.
  const match = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d+))?$/.exec(text);
  const host = match?.[1] ?? match?.[2] ?? "";
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (match === null || host === "" || port > 65535) {
    throw invalidArgument(`"${text}" is not a host:port address such as 10.0.0.1:2377`);
  }
  return { host, port };
}

/** Formats an address for `splitHostPort`: "10.0.0.1:2377" or "[fd00::1]:2377". */
export function formatHostPort(host: string, port: number): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Returns the canonical text of an IP address, so that equal addresses have equal texts. An IPv4-mapped IPv6 address
 * ("::ffff:10.0.0.1") becomes the IPv4 address. Returns undefined when the text is not an address, or has a zone
 * ("fe80::1%eth0").
 */
export function canonicalIp(text: string): string | undefined {
  if (isIPv4(text)) return text;
  if (!isIPv6(text) || text.includes("%")) return undefined;
  const { address } = new SocketAddress({ address: text, family: "ipv6" });
  return /^::ffff:(\d+\.\d+\.\d+\.\d+)$/.exec(address)?.[1] ?? address;
}

/**
 * Whether this canonical address can belong to a host. Unspecified, multicast and reserved ones cannot. Link-local IPv6
 * addresses do not count, because they work only with a zone.
 */
export function isHostAddress(ip: string): boolean {
  if (isIPv4(ip)) return !/^(0|22[4-9]|2[3-5]\d)\./.test(ip); // excludes 0.0.0.0/8 and 224.0.0.0/3
  return isIPv6(ip) && !/^(::$|ff|fe[89ab])/.test(ip); // excludes ::, ff00::/8 and fe80::/10
}

/** Whether the text is a host's IP address with a port, as `formatHostPort` writes it. */
export function isIpAndPort(text: string): boolean {
  const [, inBrackets, plain, port] = /^(?:\[(.+)\]|([\d.]+)):([1-9]\d{0,4})$/.exec(text) ?? [];
  const ip = canonicalIp(inBrackets ?? plain ?? "");
  return ip !== undefined && isHostAddress(ip) && Number(port) <= 65535;
}

/** Whether this canonical address is a loopback address. */
export function isLoopback(ip: string): boolean {
  return ip === "::1" || (isIPv4(ip) && ip.startsWith("127."));
}

/** The subnet of an address in CIDR notation: "172.18.0.5/16" gives "172.18.0.0/16". */
export function subnetOf(cidr: string): string {
  return formatSubnet(parseSubnet(cidr));
}
