import type { NodeJson } from "../../api/wire/node.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import type { Session } from "../session.ts";
import { checkPorts, type ManagerPort } from "./closed-ports.ts";
import { eachHost } from "./each-host.ts";
import { ask, type ExaminedHost } from "./examine-hosts.ts";
import type { AddressChoice } from "./host-flags.ts";
import { needsPackage, newHostProblem, type Offer } from "./host-problems.ts";
import type { Installer } from "./installer.ts";
import {
  addressWarning,
  chooseAddress,
  choosePort,
  managersWarning,
  newManagers,
  type Place,
} from "./plan-nodes.ts";
import { planSocketGroup, type SocketGroup } from "./socket-group.ts";
import { nodeVersion } from "./versions.ts";

/** A host that shall become a node. */
export interface NewHost extends ExaminedHost, Place {
  /** Undefined if the login is root. */
  readonly socketGroup: SocketGroup | undefined;
}

export interface Wishes {
  readonly offer: Offer;
  readonly managers: number | undefined;
  readonly addresses: readonly AddressChoice[];
}

/** Plans the hosts that are no nodes of the swarm yet. Changes nothing, and throws the problems of all together. */
export async function checkNewHosts(
  session: Session,
  installer: Installer,
  hosts: readonly ExaminedHost[],
  swarm: ApiClient | undefined,
  { offer, managers: wanted, addresses }: Wishes,
): Promise<NewHost[]> {
  const nodes = swarm === undefined ? [] : await ask(swarm.nodes.list);
  const fresh = hosts.filter(({ daemon }) => !nodes.some(({ ID }) => ID === daemon?.nodeId));
  if (fresh.length > 0) checkVersions(nodes, offer);
  const present = managerPorts(nodes);
  const managerIps = present.map(({ ip }) => ip);
  const managers = newManagers(nodes, fresh.length, wanted);
  const planned: NewHost[] = [];
  await eachHost(session, fresh, async (host) => {
    const problem = newHostProblem(host, hosts, nodes, offer);
    if (problem !== undefined) throw new Error(problem);
    const at = fresh.indexOf(host);
    const isRoot = host.remote.user === "root";
    planned[at] = {
      ...host,
      role: at < managers ? "manager" : "worker",
      ip: chooseAddress(host, hosts, managerIps, addresses),
      port: choosePort(host),
      socketGroup: isRoot ? undefined : planSocketGroup(host.facts.daemonConfig),
    };
  });
  await eachHost(session, planned, async (host) => {
    const future = planned
      .filter((other) => other.role === "manager" && other !== host)
      .map(({ name, ip, port }) => ({ name, ip, port, isListening: false }));
    await checkPorts(host.remote, [...present, ...future]);
    if (needsPackage(host, offer)) await installer.check(host.remote);
  });
  const warnings = [
    managersWarning(nodes, fresh.length, wanted),
    ...hosts.map((host) => addressWarning(host, addresses)),
  ];
  for (const warning of warnings) if (warning !== undefined) session.warn(warning);
  return planned;
}

/** Pure: the managers that work. */
export function managerPorts(nodes: readonly NodeJson[]): ManagerPort[] {
  return nodes.flatMap(({ ManagerStatus: status, Description, ID }) => {
    if (status?.Reachability !== "reachable" || status.Addr === undefined) return [];
    const { host: ip, port } = splitHostPort(status.Addr, 2377);
    return { name: Description.Hostname ?? ID, ip, port, isListening: true };
  });
}

function checkVersions(nodes: readonly NodeJson[], { version }: Offer): void {
  const leader = nodes.find(({ ManagerStatus }) => ManagerStatus?.Leader === true);
  if (leader === undefined || nodeVersion(leader) === version) return;
  throw new Error(
    `The swarm has Skep ${nodeVersion(leader)}, but new hosts would get ${version}.\nRun "skep node upgrade" first, or name the swarm's version with --package.`,
  );
}
