import { encryptedIn } from "../../api/syntax/network-settings.ts";
import { must } from "../../base/assert.ts";
import { formatHostPort } from "../../base/ip.ts";
import { skepVersion } from "../../base/version.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import { setRoleAndWait } from "./change-node.ts";
import { type AddPlan, checkNewHosts, type NewHost } from "./check-new-hosts.ts";
import { createContext, findKnownSwarm, findManagerAmong, refreshContext } from "./choose-swarm.ts";
import {
  forEachHost,
  retryUntilTimeout,
  throwIfProblem,
  withErrorNote,
  withHosts,
} from "./each-host.ts";
import { callWithTimeout, type ExaminedHost, examineHosts, readDaemon } from "./examine-hosts.ts";
import {
  type AddFlags,
  aptTimeoutMs,
  isContextName,
  parseAddressChoice,
  parseHosts,
  parseManagers,
} from "./host-flags.ts";
import { membershipProblem, needsPackage, type TargetBuild } from "./host-problems.ts";
import { Installer } from "./installer.ts";
import { awaitNode, initSwarm, joinSwarm } from "./join-swarm.ts";
import { networkReportText } from "./network-report.ts";
import { NodeLogins } from "./node-logins.ts";
import { choosePackages } from "./packages.ts";
import { desiredManagerCount, managersLabel } from "./progress-labels.ts";
import { demoteReplacedNode, takeOverFromNode } from "./replace-node.ts";
import { joinSocketGroup } from "./socket-group.ts";
import { nodeDisplayName } from "./upgrade-order.ts";

/**
 * How long to wait for a join left pending by an earlier run, which completes soon after the manager's port is opened.
 */
const pendingMsMax = 30_000;

/** Runs `node add`. Idempotent: each run inspects the hosts and performs only the missing steps. */
export async function addNodes(
  session: Session,
  texts: readonly string[],
  flags: AddFlags,
): Promise<void> {
  const addresses = parseHosts(texts);
  const target = choosePackages(flags.package);
  const installer = new Installer(session, aptTimeoutMs(flags));
  const options = {
    target,
    replacesByName: flags.replace === true,
    managers: parseManagers(flags.managers),
    addresses: (flags.advertiseAddr ?? []).map((text) => parseAddressChoice(text, addresses)),
  };
  if (flags.name !== undefined && !isContextName(flags.name))
    throw invalid(
      "--name",
      flags.name,
      'a name for a context: letters, digits and _.+-, and not "default"',
    );
  const known = await findKnownSwarm(session, flags.name, addresses[0]?.host);

  await withHosts(session, addresses, async (remotes, open) => {
    const check = async () => {
      session.print(`Checking ${remotes.map(({ name }) => name).join(", ")}`);
      const hosts = await awaitPendingJoins(session, await examineHosts(session, remotes));
      const first = must(hosts[0], "the first host");
      const manager = known.client ? undefined : await findManagerAmong(hosts, known);
      // Undefined if there is no swarm yet. The first host then creates one.
      const swarmClient = known.client ?? manager?.remote.client;
      const swarmSession = { ...session, client: swarmClient ?? first.remote.client };
      const logins = new NodeLogins(swarmSession, open, undefined, hosts);
      const plan = await checkNewHosts(
        { session: swarmSession, hasSwarm: swarmClient !== undefined, installer, logins },
        hosts,
        options,
      );
      const { newHosts, replacedNodes, promoted } = plan;
      for (const host of newHosts)
        session.print(planText(host, swarmClient, replacedNodes.has(host.remote)));
      for (const node of promoted) session.print(`${nodeDisplayName(node)} becomes a manager too`);
      const needingPackage = newHosts.filter((host) => needsPackage(host, target));
      const packages = await target.load(session, needingPackage);
      return { hosts, contextHost: manager ?? first, swarmClient, swarmSession, plan, packages };
    };
    const { hosts, contextHost, swarmClient, swarmSession, plan, packages } = await withErrorNote(
      "No host was changed.",
      check,
    );
    const { newHosts } = plan;
    if (swarmClient !== undefined && flags.encrypted !== undefined)
      await warnOfEncryption(swarmSession, flags.encrypted);

    const change = async () => {
      await forEachHost(session, newHosts, (host) =>
        prepareHost(session, installer, host, target, packages),
      );
      const initHosts = swarmClient === undefined ? newHosts.slice(0, 1) : [];
      // The package of another version may have another default.
      const isEncrypted = flags.encrypted ?? (target.version === skepVersion ? undefined : true);
      await forEachHost(session, initHosts, (host) => initSwarm(session, host, isEncrypted));
      const contextName = flags.name ?? known.unreachable?.context;
      const context = known.client
        ? known.client.endpoint.context
        : await createContext(session, contextHost, contextName, swarmClient === undefined);
      if (options.managers !== undefined) await storeManagerCount(swarmSession, options.managers);
      await joinAndPromote(swarmSession, hosts, {
        ...plan,
        newHosts: newHosts.slice(initHosts.length),
      });
      await refreshContext(context);
      await checkSwarm(swarmSession, hosts);
    };
    await withErrorNote("The same command continues where this one has stopped.", change);
  });
}

async function joinAndPromote(
  session: Session,
  hosts: readonly ExaminedHost[],
  { newHosts, replacedNodes, promoted }: AddPlan,
): Promise<void> {
  for (const replacedNode of replacedNodes.values())
    await demoteReplacedNode(session, replacedNode);
  const join = async (host: ExaminedHost): Promise<void> => {
    const planned = newHosts.find(({ remote }) => remote === host.remote);
    const replacedNode = replacedNodes.get(host.remote);
    // A replacement node joins paused, so that it gets no task before it has inherited its labels.
    if (planned !== undefined) await joinSwarm(session, planned, replacedNode ? "pause" : "active");
    const node = await awaitNode(session, host);
    if (replacedNode !== undefined) await takeOverFromNode(session, node, replacedNode);
  };
  // Managers join sequentially, because Raft allows one membership change at a time.
  const workers = newHosts.filter(({ role }) => role === "worker");
  for (const host of hosts) {
    if (!workers.some(({ remote }) => remote === host.remote))
      await forEachHost(session, [host], join);
  }
  for (const node of promoted) {
    await setRoleAndWait(session, node, "manager");
    session.print(`${nodeDisplayName(node)} is ready as a manager`);
  }
  await forEachHost(session, workers, join);
}

function storeManagerCount(session: Session, managers: number): Promise<void> {
  return retryUntilTimeout(session, pendingMsMax, async () => {
    const { Spec, Version } = await callWithTimeout(session.client.swarm.inspect);
    if (desiredManagerCount(Spec.Labels) === managers) return;
    const Labels = { ...Spec.Labels, [managersLabel]: String(managers) };
    await session.client.swarm.update({ ...Spec, Labels }, { version: Version.Index });
  });
}

async function awaitPendingJoins(
  session: Session,
  hosts: readonly ExaminedHost[],
): Promise<ExaminedHost[]> {
  const settle = async (host: ExaminedHost): Promise<ExaminedHost> => {
    const daemon = await readDaemon(host.remote.client);
    if (daemon.state === "pending") throw new Error("pending");
    return { ...host, daemon };
  };
  return await Promise.all(
    hosts.map(async (host) =>
      host.daemon?.state === "pending"
        ? await retryUntilTimeout(session, pendingMsMax, () => settle(host)).catch(() => host)
        : host,
    ),
  );
}

async function warnOfEncryption(session: Session, wantsEncryption: boolean): Promise<void> {
  const { Spec, Encrypted } = await callWithTimeout(session.client.swarm.inspect);
  if ((Encrypted ?? encryptedIn(Spec.Labels) === "true") === wantsEncryption) return;
  const change = `skep swarm update --encrypted=${wantsEncryption}`;
  session.warn(
    `the swarm exists already, and keeps its encryption as it is; "${change}" changes that`,
  );
}

function planText(
  { name, info, role, ip, port }: NewHost,
  swarm: ApiClient | undefined,
  isReplacement: boolean,
): string {
  const address = role === "manager" ? formatHostPort(ip, port) : ip;
  const which = swarm === undefined ? "a new swarm" : `the swarm of ${swarm.host}`;
  return `${name}: ${info.hostname} (${info.system.name}) becomes a ${role} of ${which}, at ${address}${isReplacement ? ", in its former place" : ""}`;
}

/** Ensures that the host runs the target Skep version and is not in a swarm. */
async function prepareHost(
  session: Session,
  installer: Installer,
  host: NewHost,
  target: TargetBuild,
  packages: ReadonlyMap<string, Buffer>,
): Promise<void> {
  const { remote, socketGroup, info } = host;
  let { daemon } = host;
  if (socketGroup !== undefined) {
    session.print(
      `${host.name}: adding ${remote.user} to the group ${socketGroup.group}, which may use the daemon`,
    );
    await joinSocketGroup(remote, socketGroup);
  }
  if (needsPackage(host, target)) {
    await installer.stage(remote, must(packages.get(info.architecture), "the host's package"));
    daemon = await installer.install(remote, target.version, ["wireguard-tools"]);
  } else if (socketGroup !== undefined) daemon = await installer.restart(remote);
  throwIfProblem(membershipProblem(daemon));
}

/** Prints `system doctor` warnings for the hosts, and throws if the network check fails. */
async function checkSwarm(session: Session, hosts: readonly ExaminedHost[]): Promise<void> {
  await forEachHost(session, hosts, async ({ name, remote }) => {
    const { Problems } = await callWithTimeout(remote.client.system.doctor);
    for (const { Problem, Remedy } of Problems)
      session.warn(`${name}: ${Problem}\n  To fix it: ${Remedy}`);
  });
  session.print("Checking the network\n");
  const report = await session.client.networks.check();
  session.print(networkReportText(report));
  // Latency, packet loss and unchecked paths are not fatal.
  if (report.Problems.some(({ Kind }) => !["latency", "loss", "unchecked"].includes(Kind)))
    throw new Error("The nodes have joined, but their network does not work yet.");
}
