// The role, address and port of each new node. All functions are pure.
import { cidrContains, familyOf, parseCidr } from "../../base/cidr.ts";
import type { NodeJson } from "../../rest/wire/node.ts";
import type { SeenHost } from "./examine-hosts.ts";
import type { AddressChoice } from "./host-flags.ts";

export interface Place {
  readonly role: "manager" | "worker";
  readonly ip: string;
  readonly port: number;
}

const usualPort = 2377;

/**
 * How many of the new hosts become managers; these are the first ones. Unless `wanted` says so, the swarm does not get
 * two managers, because it would then stop when either of them fails.
 */
export function newManagers(nodes: readonly NodeJson[], newHosts: number, wanted?: number): number {
  const present = nodes.filter(({ Spec }) => Spec.Role === "manager").length;
  const total = wanted ?? (present + newHosts >= 3 ? 3 : 1);
  return Math.min(newHosts, Math.max(0, total - present));
}

/** The next free port, because Docker's swarm may have the usual one. */
export function choosePort({ facts }: SeenHost): number {
  let port = usualPort;
  while (facts.listeningPorts.includes(port)) port += 1;
  return port;
}

/** The address at which other nodes reach a host. Throws if there is none. */
export function chooseAddress(
  host: SeenHost,
  hosts: readonly SeenHost[],
  managerIps: readonly string[],
  choices: readonly AddressChoice[],
): string {
  const { addresses } = host.facts;
  const listed = addresses.map(({ link, ip }) => `${ip} (${link})`).join(", ") || "none";
  const choice =
    choices.findLast((one) => one.host === host.sshHost) ??
    choices.findLast((one) => one.host === undefined);
  if (choice?.kind === "ip") {
    if (choice.host !== undefined || hosts.length === 1) return choice.value;
    throw new Error(
      `${choice.value} cannot be the address of all hosts.\nWrite --advertise-addr HOST=IP.`,
    );
  }
  if (choice !== undefined) {
    const chosen = addresses.find(({ link, ip }) =>
      choice.kind === "subnet" ? cidrContains(parseCidr(choice.value), ip) : link === choice.value,
    );
    if (chosen !== undefined) return chosen.ip;
    throw new Error(
      `it has no address for ${choice.value}.\nChoose among its addresses: ${listed}.`,
    );
  }
  // Virtual machines behind NAT may all have the same address on their first interface.
  const others = hosts.filter((other) => other !== host).flatMap(({ facts }) => facts.addresses);
  // All nodes must use one family, and IPv4 is the one that all are likely to have.
  const hasIpv4 = hosts.every(({ facts }) => facts.addresses.some(({ ip }) => familyOf(ip) === 4));
  const family = managerIps[0] === undefined ? (hasIpv4 ? 4 : 6) : familyOf(managerIps[0]);
  const own = addresses.filter(
    ({ ip }) => familyOf(ip) === family && !others.some((other) => other.ip === ip),
  );
  const chosen =
    own.find(({ cidr }) => managerIps.some((ip) => cidrContains(parseCidr(cidr), ip))) ??
    own.find(({ ip }) => ip === host.reachedIp) ??
    own[0];
  if (chosen !== undefined) return chosen.ip;
  throw new Error(
    `it has no IPv${family} address of its own; its addresses are: ${listed}.\nName one with --advertise-addr ${host.sshHost}=IP.`,
  );
}
