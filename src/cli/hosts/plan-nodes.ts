// The role, address and port of each new node. All functions are pure.

import type { NodeJson } from "../../api/wire/node.ts";
import { cidrContains, familyOf, parseCidr } from "../../base/cidr.ts";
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
  const present = managerCount(nodes);
  const total = wanted ?? (present + newHosts >= 3 ? 3 : 1);
  return Math.min(newHosts, Math.max(0, total - present));
}

/** A warning if the swarm does not get the `wanted` number of managers, since present nodes keep their roles. */
export function managersWarning(
  nodes: readonly NodeJson[],
  newHosts: number,
  wanted?: number,
): string | undefined {
  const total = managerCount(nodes) + newManagers(nodes, newHosts, wanted);
  if (wanted === undefined || total === wanted) return undefined;
  const command = `run "skep node ${total > wanted ? "demote" : "promote"} NODE"`;
  const remedy = wanted > nodes.length + newHosts ? "add more hosts" : command;
  return `the swarm will have ${total} ${total === 1 ? "manager" : "managers"}, not ${wanted}; ${remedy}`;
}

/** A warning if the host is a node already, at another address than the chosen one. */
export function addressWarning(
  host: SeenHost,
  choices: readonly AddressChoice[],
): string | undefined {
  const choice = choiceFor(host, choices);
  const ip = host.daemon?.nodeIp;
  if (choice === undefined || !ip || isChosen(choice, host, ip)) return undefined;
  return `${host.name} is a node already, and keeps its address ${ip}; for ${choice.value}, remove the node and add it again`;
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

function managerCount(nodes: readonly NodeJson[]): number {
  return nodes.filter(({ Spec }) => Spec.Role === "manager").length;
}

function choiceFor(host: SeenHost, choices: readonly AddressChoice[]): AddressChoice | undefined {
  return (
    choices.findLast((one) => one.host === host.sshHost) ??
    choices.findLast((one) => one.host === undefined)
  );
}

function isChosen({ kind, value }: AddressChoice, { facts }: SeenHost, ip: string): boolean {
  if (kind === "interface")
    return facts.addresses.some((one) => one.ip === ip && one.link === value);
  return kind === "subnet" ? cidrContains(parseCidr(value), ip) : ip === value;
}
