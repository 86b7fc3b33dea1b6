import type { NodeJson } from "../../api/wire/node.ts";
import { splitHostPort } from "../../base/ip.ts";
import type { Session } from "../session.ts";
import { readNodes, waitUntilDown } from "./change-node.ts";
import { chooseWorkersToPromote } from "./choose-successors.ts";
import { checkPorts, checkPortsFrom, type ManagerPort, whileListening } from "./closed-ports.ts";
import { forEachHost, throwIfProblem, withErrorNote } from "./each-host.ts";
import { callWithTimeout, type ExaminedHost } from "./examine-hosts.ts";
import type { AddressChoice } from "./host-flags.ts";
import { errorProblem, needsPackage, newHostProblem, type TargetBuild } from "./host-problems.ts";
import type { Installer } from "./installer.ts";
import type { NodeLogins } from "./node-logins.ts";
import { managersWarning, planManagers, promotableWorkers } from "./plan-managers.ts";
import { addressWarning, chooseAddress, choosePort, type NodePlacement } from "./plan-nodes.ts";
import { desiredManagerCount, originalNodeSpec } from "./progress-labels.ts";
import type { RemoteHost } from "./remote-host.ts";
import { findPreviousNode } from "./replace-node.ts";
import { planSocketGroup, type SocketGroup } from "./socket-group.ts";
import { nodeVersion } from "./versions.ts";

/** A host that will join the swarm. */
export interface NewHost extends ExaminedHost, NodePlacement {
  /** Undefined if the login is root. */
  readonly socketGroup: SocketGroup | undefined;
}

export interface AddNodeOptions {
  readonly target: TargetBuild;
  readonly managers: number | undefined;
  readonly addresses: readonly AddressChoice[];
  readonly replacesByName: boolean;
}

export interface AddPlan {
  readonly newHosts: readonly NewHost[];
  /** For each reinstalled host, the old node that it replaces. */
  readonly replacedNodes: ReadonlyMap<RemoteHost, NodeJson>;
  /** Existing workers to promote. */
  readonly promoted: readonly NodeJson[];
}

interface CheckDeps {
  /** Connected to the swarm if `hasSwarm` is set. */
  readonly session: Session;
  readonly hasSwarm: boolean;
  readonly installer: Installer;
  readonly logins: NodeLogins;
}

/**
 * Plans how the hosts that are not yet members will join. Read-only; throws one error with the problems of all hosts.
 */
export async function checkNewHosts(
  deps: CheckDeps,
  hosts: readonly ExaminedHost[],
  { target, managers: requestedManagers, addresses, replacesByName }: AddNodeOptions,
): Promise<AddPlan> {
  const { session, hasSwarm, logins } = deps;
  const allNodes = hasSwarm ? await readNodes(session) : [];
  const readStoredManagerCount = async () =>
    desiredManagerCount((await callWithTimeout(session.client.swarm.inspect)).Spec.Labels);
  const desiredManagers =
    requestedManagers ?? (hasSwarm ? await readStoredManagerCount() : undefined);
  const nonMembers = hosts.filter(
    ({ daemon }) => !allNodes.some(({ ID }) => ID === daemon?.nodeId),
  );
  if (nonMembers.length > 0) checkVersions(allNodes, target);
  const replacedNodes = await findReplacedNodes(session, hosts, allNodes, replacesByName);
  const nodes = allNodes.filter((node) => ![...replacedNodes.values()].includes(node));
  // The swarm's nodes, counting a replaced node only if its replacement has not joined yet.
  const countedNodes = [
    ...nodes,
    ...nonMembers.flatMap(({ remote }) => replacedNodes.get(remote) ?? []),
  ];
  const newcomers = nonMembers.filter(({ remote }) => !replacedNodes.has(remote));
  const managers = countedNodes.filter(
    ({ Spec }) => originalNodeSpec(Spec).Role === "manager",
  ).length;
  const namedMembers = hosts.length - newcomers.length - replacedNodes.size;
  const counts = planManagers({
    managers,
    workers: promotableWorkers(nodes).length,
    newHosts: newcomers.length,
    // The existing nodes that are not on the command line, or that are being replaced.
    unnamed: countedNodes.length - namedMembers,
    requested: desiredManagers,
  });
  const managerIps = managerPorts(nodes).map(({ ip }) => ip);
  const newHosts: NewHost[] = [];
  await forEachHost(session, hosts, async (host) => {
    const isNew = nonMembers.includes(host);
    throwIfProblem(isNew ? newHostProblem(host, hosts, nodes, target) : errorProblem(host.daemon));
    if (!isNew) return;
    const replacedNode = replacedNodes.get(host.remote);
    const isManager = replacedNode
      ? originalNodeSpec(replacedNode.Spec).Role === "manager"
      : newcomers.indexOf(host) < counts.joining;
    newHosts[nonMembers.indexOf(host)] = {
      ...host,
      role: isManager ? "manager" : "worker",
      ip: chooseAddress(host, hosts, managerIps, addresses, replacedNode?.Status.Addr),
      port: choosePort(host),
      socketGroup:
        host.remote.user === "root" ? undefined : planSocketGroup(host.info.daemonConfig),
    };
  });
  await checkPortsAndApt(deps, newHosts, nodes, target);
  const remotes = newHosts.map(({ remote }) => remote);
  const promoted = await withErrorNote(
    `To keep the roles as they are, add --managers ${managers}.`,
    () => chooseWorkersToPromote(logins, nodes, counts.promoted, remotes),
  );
  const warnings = [
    managersWarning(
      managers + counts.joining + promoted.length,
      countedNodes.length + newcomers.length,
      desiredManagers,
    ),
    ...hosts.map((host) => addressWarning(host, addresses)),
  ];
  for (const warning of warnings) if (warning !== undefined) session.warn(warning);
  return { newHosts, replacedNodes, promoted };
}

async function findReplacedNodes(
  session: Session,
  hosts: readonly ExaminedHost[],
  nodes: readonly NodeJson[],
  byName: boolean,
): Promise<Map<RemoteHost, NodeJson>> {
  const replacedNodes = new Map<RemoteHost, NodeJson>();
  await forEachHost(session, hosts, async (host) => {
    const node = findPreviousNode(host, nodes, byName);
    if (node === undefined) return;
    // The host has been wiped, but the leader has not yet noticed that its old node is gone.
    const mustWait =
      node.Status.State !== "down" && !host.daemon?.nodeId && !host.info.hasSwarmFiles;
    const { Status } = mustWait ? await waitUntilDown(session, node) : node;
    if (Status.State === "down") replacedNodes.set(host.remote, node);
  });
  return replacedNodes;
}

async function checkPortsAndApt(
  { session, installer, logins }: CheckDeps,
  newHosts: readonly NewHost[],
  nodes: readonly NodeJson[],
  target: TargetBuild,
): Promise<void> {
  const newManagers = newHosts.filter(({ role }) => role === "manager");
  const manager = newManagers.length > 0 ? await logins.anyManager(nodes) : undefined;
  if (newManagers.length > 0 && nodes.length > 0 && manager === undefined)
    session.warn(
      "no present manager lets you log in as root or with sudo, so it is not checked that they reach the new ones",
    );
  const portErrors = new Map<NewHost, unknown>();
  await whileListening(newManagers, async (ports) => {
    if (manager !== undefined) await checkPortsFrom([manager.remote], ports);
    await forEachHost(session, newHosts, async (host) => {
      const others = [...managerPorts(nodes), ...ports.filter(({ name }) => name !== host.name)];
      await checkPorts(host.remote, others).catch((error: unknown) => portErrors.set(host, error));
    });
  });
  await forEachHost(session, newHosts, async (host) => {
    if (portErrors.has(host)) throw portErrors.get(host);
    if (needsPackage(host, target)) await installer.check(host.remote);
  });
}

/** The addresses of the reachable managers. */
export function managerPorts(nodes: readonly NodeJson[]): ManagerPort[] {
  return nodes.flatMap(({ ManagerStatus: status, Description, ID }) => {
    if (status?.Reachability !== "reachable" || status.Addr === undefined) return [];
    const { host: ip, port } = splitHostPort(status.Addr, 2377);
    return { name: Description.Hostname ?? ID, ip, port, isListening: true };
  });
}

function checkVersions(nodes: readonly NodeJson[], { version }: TargetBuild): void {
  const leader = nodes.find(({ ManagerStatus }) => ManagerStatus?.Leader === true);
  if (leader === undefined || nodeVersion(leader) === version) return;
  throw new Error(
    `The swarm has Skep ${nodeVersion(leader)}, but new hosts would get ${version}.\nRun "skep node upgrade" first, or name the swarm's version with --package.`,
  );
}
