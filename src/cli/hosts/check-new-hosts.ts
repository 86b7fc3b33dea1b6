import type { NodeJson } from "../../api/wire/node.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { Session } from "../session.ts";
import { onceDown, readNodes } from "./change-node.ts";
import { chooseSuccessors } from "./choose-successors.ts";
import { checkPorts, checkPortsFrom, type ManagerPort, whileListening } from "./closed-ports.ts";
import { eachHost, noting, throwIf } from "./each-host.ts";
import { ask, type ExaminedHost } from "./examine-hosts.ts";
import { formerNode } from "./former-place.ts";
import type { AddressChoice } from "./host-flags.ts";
import { errorProblem, needsPackage, newHostProblem, type Offer } from "./host-problems.ts";
import type { Installer } from "./installer.ts";
import { chosenManagers, usualSpec } from "./marks.ts";
import type { NodeLogins } from "./node-logins.ts";
import { candidatesAmong, managersWarning, planManagers } from "./plan-managers.ts";
import { addressWarning, chooseAddress, choosePort, type Place } from "./plan-nodes.ts";
import type { RemoteHost } from "./remote-host.ts";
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
  readonly replacesByName: boolean;
}

export interface AddPlan {
  readonly fresh: readonly NewHost[];
  /** The nodes whose places hosts take. */
  readonly formers: ReadonlyMap<RemoteHost, NodeJson>;
  /** Present workers that become managers. */
  readonly promoted: readonly NodeJson[];
}

interface CheckDeps {
  /** Its client leads to the swarm, if that exists. */
  readonly session: Session;
  readonly hasSwarm: boolean;
  readonly installer: Installer;
  readonly logins: NodeLogins;
}

/** Plans the hosts that are no nodes of the swarm yet. Changes nothing, and throws the problems of all together. */
export async function checkNewHosts(
  deps: CheckDeps,
  hosts: readonly ExaminedHost[],
  { offer, managers: wanted, addresses, replacesByName }: Wishes,
): Promise<AddPlan> {
  const { session, hasSwarm, logins } = deps;
  const all = hasSwarm ? await readNodes(session) : [];
  const chosen =
    wanted ??
    (hasSwarm ? chosenManagers((await ask(session.client.swarm.inspect)).Spec.Labels) : undefined);
  const outside = hosts.filter(({ daemon }) => !all.some(({ ID }) => ID === daemon?.nodeId));
  if (outside.length > 0) checkVersions(all, offer);
  const formers = await findFormers(session, hosts, all, replacesByName);
  const nodes = all.filter((node) => ![...formers.values()].includes(node));
  const places = [...nodes, ...outside.flatMap(({ remote }) => formers.get(remote) ?? [])];
  const newcomers = outside.filter(({ remote }) => !formers.has(remote));
  const managers = places.filter(({ Spec }) => usualSpec(Spec).Role === "manager").length;
  const counts = planManagers({
    managers,
    workers: candidatesAmong(nodes).length,
    newHosts: newcomers.length,
    unnamed: places.length - (hosts.length - newcomers.length) + formers.size,
    chosen,
  });
  const managerIps = managerPorts(nodes).map(({ ip }) => ip);
  const fresh: NewHost[] = [];
  await eachHost(session, hosts, async (host) => {
    const isNew = outside.includes(host);
    throwIf(isNew ? newHostProblem(host, hosts, nodes, offer) : errorProblem(host.daemon));
    if (!isNew) return;
    const former = formers.get(host.remote);
    const isManager = former
      ? usualSpec(former.Spec).Role === "manager"
      : newcomers.indexOf(host) < counts.joining;
    fresh[outside.indexOf(host)] = {
      ...host,
      role: isManager ? "manager" : "worker",
      ip: chooseAddress(host, hosts, managerIps, addresses, former?.Status.Addr),
      port: choosePort(host),
      socketGroup:
        host.remote.user === "root" ? undefined : planSocketGroup(host.facts.daemonConfig),
    };
  });
  await checkPortsAndApt(deps, fresh, nodes, offer);
  const remotes = fresh.map(({ remote }) => remote);
  const promoted = await noting(`To keep the roles as they are, add --managers ${managers}.`, () =>
    chooseSuccessors(logins, nodes, counts.promoted, remotes),
  );
  const warnings = [
    managersWarning(
      managers + counts.joining + promoted.length,
      places.length + newcomers.length,
      chosen,
    ),
    ...hosts.map((host) => addressWarning(host, addresses)),
  ];
  for (const warning of warnings) if (warning !== undefined) session.warn(warning);
  return { fresh, formers, promoted };
}

async function findFormers(
  session: Session,
  hosts: readonly ExaminedHost[],
  nodes: readonly NodeJson[],
  byName: boolean,
): Promise<Map<RemoteHost, NodeJson>> {
  const formers = new Map<RemoteHost, NodeJson>();
  await eachHost(session, hosts, async (host) => {
    const node = formerNode(host, nodes, byName);
    if (node === undefined) return;
    const mustWait =
      node.Status.State !== "down" && !host.daemon?.nodeId && !host.facts.hasSwarmFiles;
    const { Status } = mustWait ? await onceDown(session, node) : node;
    if (Status.State === "down") formers.set(host.remote, node);
  });
  return formers;
}

async function checkPortsAndApt(
  { session, installer, logins }: CheckDeps,
  fresh: readonly NewHost[],
  nodes: readonly NodeJson[],
  offer: Offer,
): Promise<void> {
  const future = fresh.filter(({ role }) => role === "manager");
  const manager = future.length > 0 ? await logins.anyManager(nodes) : undefined;
  if (future.length > 0 && nodes.length > 0 && manager === undefined)
    session.warn(
      "no present manager lets you log in as root or with sudo, so it is not checked that they reach the new ones",
    );
  const closed = new Map<NewHost, unknown>();
  await whileListening(future, async (ports) => {
    if (manager !== undefined) await checkPortsFrom([manager.remote], ports);
    await eachHost(session, fresh, async (host) => {
      const others = [...managerPorts(nodes), ...ports.filter(({ name }) => name !== host.name)];
      await checkPorts(host.remote, others).catch((error: unknown) => closed.set(host, error));
    });
  });
  await eachHost(session, fresh, async (host) => {
    if (closed.has(host)) throw closed.get(host);
    if (needsPackage(host, offer)) await installer.check(host.remote);
  });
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
