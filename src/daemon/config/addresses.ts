import type { NetworkInterfaceInfo } from "node:os";
import { because } from "../../api/syntax/reasons/kinds.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import {
  canonicalIp,
  formatHostPort,
  isHostAddress,
  isLoopback,
  splitHostPort,
} from "../../base/ip.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import { isForContainers } from "../../network/ports/host-addresses.ts";

/** The result of os.networkInterfaces(). */
export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

interface Address {
  /** In canonical form. */
  readonly ip: string;
  readonly port: number;
}

/**
 * Chooses the address at which other nodes reach this one. `requested` is "", or an IP address or interface with an
 * optional ":port". The host need not have the address, because it may be behind NAT. Throws INVALID_ARGUMENT when
 * there is no address, or more than one. The messages are Docker's, since its CLI recognises them and adds advice.
 */
function chooseAdvertiseAddress(requested: string, interfaces: Interfaces): Address {
  if (requested !== "") return resolveReachableAddress(requested, interfaces, "advertise");
  const found = ownAddresses(interfaces);
  const [first, second] = found;
  if (first === undefined) {
    throw new ClusterError(
      "INVALID_ARGUMENT",
      "could not find the system's IP address",
      because("no-address"),
    );
  }
  if (second !== undefined) {
    const list =
      first.name === second.name
        ? `on interface ${first.name} (${first.address} and ${second.address})`
        : `on different interfaces (${first.address} on ${first.name} and ${second.address} on ${second.name})`;
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `could not choose an IP address to advertise since this system has multiple addresses ${list}`,
      because("no-address"),
    );
  }
  return { ip: first.address, port: defaultSwarmPort };
}

/** Chooses the address to listen on; "" = all addresses. Throws INVALID_ARGUMENT for a malformed one. */
function chooseListenAddress(requested: string, interfaces: Interfaces): Address {
  return requested === ""
    ? { ip: "0.0.0.0", port: defaultSwarmPort }
    : resolveAddress(requested, interfaces, "listen");
}

/** The addresses that the user asks for; "" lets the daemon choose. */
export interface RequestedAddresses {
  readonly advertise: string;
  readonly listen: string;
  readonly dataPath: string;
}

/** The addresses of a node in its swarm. */
export interface ChosenAddresses {
  /** As ip:port. */
  readonly listenAddress: string;
  /** As ip:port. */
  readonly advertiseAddress: string;
  readonly dataPathAddress: string;
}

/** Chooses all addresses of a node. Throws INVALID_ARGUMENT when that is impossible. */
export function chooseAddresses(
  requested: RequestedAddresses,
  interfaces: Interfaces,
): ChosenAddresses {
  const listening = chooseListenAddress(requested.listen, interfaces);
  const listeningIp = isWildcard(listening.ip) ? "" : listening.ip;
  const advertised = chooseAdvertiseAddress(requested.advertise || listeningIp, interfaces);
  const port = hasPort(requested.advertise) ? advertised.port : listening.port;
  const dataPathAddress =
    requested.dataPath === ""
      ? advertised.ip
      : resolveReachableAddress(requested.dataPath, interfaces, "data path").ip;
  return {
    listenAddress: formatHostPort(listening.ip, listening.port),
    advertiseAddress: formatHostPort(advertised.ip, port),
    dataPathAddress,
  };
}

/** Warnings about addresses that other nodes may be unable to reach. */
export function addressWarnings(
  { advertiseAddress, dataPathAddress }: Omit<ChosenAddresses, "listenAddress">,
  interfaces: Interfaces,
): string[] {
  const { host, port } = splitHostPort(advertiseAddress, defaultSwarmPort);
  const addresses = ownAddresses(interfaces).map(({ name, address }) => `${address} on ${name}`);
  const list = addresses.length === 0 ? "none" : addresses.join(", ");
  const warningsFor = (kind: string, ip: string, ports: string): string[] => {
    if (isLoopback(ip)) {
      return [
        `only this host reaches ${kind} ${ip}: no other node can join. This host has ${list}`,
      ];
    }
    if (hasAddress(interfaces, ip)) return [];
    return [
      `this host does not have ${kind} ${ip}: other nodes reach it only if NAT or a router leads ${ports} there to this host. This host has ${list}`,
    ];
  };
  const dataPathPort = "the data path port (51820/udp, or 4789/udp without encryption)";
  if (host === dataPathAddress) {
    return warningsFor("the advertised address", host, `${port}/tcp and ${dataPathPort}`);
  }
  return [
    ...warningsFor("the advertised address", host, `${port}/tcp`),
    ...warningsFor("the data path address", dataPathAddress, dataPathPort),
  ];
}

/**
 * The address at which this node reaches its own manager. Its advertised address may only work from
 * other hosts.
 */
export function localAddress(listenAddress: string): string {
  const { host, port } = splitHostPort(listenAddress, defaultSwarmPort);
  return isWildcard(host) ? formatHostPort("127.0.0.1", port) : listenAddress;
}

/**
 * The addresses at which other hosts may reach this one. IPv6 addresses only count without IPv4, since a host
 * often has several.
 */
export function ownAddresses(interfaces: Interfaces): { name: string; address: string }[] {
  const found = Object.entries(interfaces)
    .filter(([name]) => !isForContainers(name))
    .flatMap(([name, entries]) =>
      usableAddresses(entries)
        .filter(({ internal }) => !internal)
        .map(({ address }) => ({ name, address })),
    );
  const ipv4 = found.filter(({ address }) => !address.includes(":"));
  return ipv4.length > 0 ? ipv4 : found;
}

function hasAddress(interfaces: Interfaces, ip: string): boolean {
  return Object.values(interfaces).some((entries) =>
    entries?.some(({ address }) => canonicalIp(address) === ip),
  );
}

export function isWildcard(ip: string): boolean {
  return ip === "0.0.0.0" || ip === "::";
}

function hasPort(text: string): boolean {
  // A bare IPv6 address can also end in a colon and digits.
  return canonicalIp(text) === undefined && /:\d+$/.test(text);
}

function resolveAddress(text: string, interfaces: Interfaces, kind: string): Address {
  const { host, port } = parseHostPort(text, kind);
  const ip = canonicalIp(host);
  if (ip !== undefined) return { ip, port };
  // Prefers IPv4, as Docker does.
  const entries = usableAddresses(interfaces[host]);
  const first = entries.find(({ family }) => family === "IPv4") ?? entries[0];
  if (first === undefined) throw noAddress(text, kind);
  return { ip: first.address, port };
}

function parseHostPort(text: string, kind: string): { host: string; port: number } {
  try {
    const address = splitHostPort(text, defaultSwarmPort);
    // Port 0 would let the system choose a port that other nodes do not know.
    if (address.port > 0) return address;
  } catch {
    // reported below, with the name of the flag
  }
  throw invalidArgument(
    `invalid ${kind} address "${text}": it must be an IP address or interface, with an optional port`,
  );
}

// Other nodes connect to this address, so it cannot be 0.0.0.0.
function resolveReachableAddress(text: string, interfaces: Interfaces, kind: string): Address {
  const address = resolveAddress(text, interfaces, kind);
  if (!isHostAddress(address.ip)) throw noAddress(text, kind);
  return address;
}

function noAddress(text: string, kind: string): ClusterError {
  return invalidArgument(
    `${kind} address "${text}" must be a non-zero IP address or network interface (with optional port number)`,
  );
}

/** The addresses of an interface that are neither link-local nor special. */
export function usableAddresses(
  entries: readonly NetworkInterfaceInfo[] | undefined,
): NetworkInterfaceInfo[] {
  return (entries ?? []).filter(({ address }) => {
    const isLinkLocal = address.startsWith("169.254.");
    return !isLinkLocal && isHostAddress(address);
  });
}
