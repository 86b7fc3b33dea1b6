// Chooses the address and port of each new node. All functions are pure.

import { cidrContains, familyOf, parseCidr } from "../../base/cidr.ts";
import type { ObservedHost } from "./examine-hosts.ts";
import type { AddressChoice } from "./host-flags.ts";

export interface NodePlacement {
  readonly role: "manager" | "worker";
  readonly ip: string;
  readonly port: number;
}

const defaultPort = 2377;

/** A warning if the host is already a node and its address differs from `--advertise-addr`. */
export function addressWarning(
  host: ObservedHost,
  choices: readonly AddressChoice[],
): string | undefined {
  const choice = choiceFor(host, choices);
  const ip = host.daemon?.nodeIp;
  if (choice === undefined || !ip || isChosen(choice, host, ip)) return undefined;
  return `${host.name} is a node already, and keeps its address ${ip}; for ${choice.value}, retire the node and add it again`;
}

/** The first free port from 2377 up, because Docker Swarm may be using the default. */
export function choosePort({ info }: ObservedHost): number {
  let port = defaultPort;
  while (info.listeningPorts.includes(port)) port += 1;
  return port;
}

/** The address at which other nodes reach a host. Throws if there is none. */
export function chooseAddress(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  managerIps: readonly string[],
  choices: readonly AddressChoice[],
  previousIp?: string,
): string {
  const { addresses } = host.info;
  const listed = addresses.map(({ link, ip }) => `${ip} (${link})`).join(", ") || "none";
  const choice = choiceFor(host, choices);
  if (choice?.kind === "ip") {
    if (choice.host !== undefined || hosts.length === 1) return choice.value;
    throw new Error(
      `${choice.value} cannot be the address of all hosts.\nWrite --advertise-addr HOST=IP.`,
    );
  }
  if (choice !== undefined) {
    const chosen = addresses.find(({ ip }) => isChosen(choice, host, ip));
    if (chosen !== undefined) return chosen.ip;
    throw new Error(
      `it has no address for ${choice.value}.\nChoose among its addresses: ${listed}.`,
    );
  }
  // Virtual machines behind NAT may all have the same address on their first interface.
  const others = hosts.filter((other) => other !== host).flatMap(({ info }) => info.addresses);
  // All nodes must use one family, and IPv4 is the one that all are likely to have.
  const hasIpv4 = hosts.every(({ info }) => info.addresses.some(({ ip }) => familyOf(ip) === 4));
  const newSwarmFamily = hasIpv4 ? 4 : 6;
  const family = managerIps[0] === undefined ? newSwarmFamily : familyOf(managerIps[0]);
  const candidates = addresses.filter(
    ({ ip }) => familyOf(ip) === family && !others.some((other) => other.ip === ip),
  );
  const containsManager = ({ cidr }: { readonly cidr: string }) =>
    managerIps.some((ip) => cidrContains(parseCidr(cidr), ip));
  // Find the most specific route to a manager. Hetzner and Google give a private address as /32, so only the route
  // shows its network.
  const prefixOf = (cidr: string) => Number(cidr.split("/")[1]);
  const [route] = host.info.routes
    .filter(containsManager)
    .sort((a, b) => prefixOf(b.cidr) - prefixOf(a.cidr));
  const routed = candidates.filter(({ link }) => link === route?.link);
  const chosen =
    candidates.find(({ ip }) => ip === previousIp) ??
    candidates.find(containsManager) ??
    routed.find(({ ip }) => route && cidrContains(parseCidr(route.cidr), ip)) ??
    routed[0] ??
    candidates.find(({ ip }) => ip === host.reachedIp) ??
    candidates[0];
  if (chosen !== undefined) return chosen.ip;
  throw new Error(
    `it has no IPv${family} address of its own; its addresses are: ${listed}.\nName one with --advertise-addr ${host.sshHost}=IP.`,
  );
}

function choiceFor(
  host: ObservedHost,
  choices: readonly AddressChoice[],
): AddressChoice | undefined {
  return (
    choices.findLast((choice) => choice.host === host.sshHost) ??
    choices.findLast((choice) => choice.host === undefined)
  );
}

function isChosen({ kind, value }: AddressChoice, { info }: ObservedHost, ip: string): boolean {
  if (kind === "interface")
    return info.addresses.some((address) => address.ip === ip && address.link === value);
  return kind === "subnet" ? cidrContains(parseCidr(value), ip) : ip === value;
}
