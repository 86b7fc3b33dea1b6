import { encryptedIn } from "../../api/syntax/network-settings.ts";
import { must } from "../../base/assert.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import { giveRole } from "./change-node.ts";
import { type AddPlan, checkNewHosts, type NewHost } from "./check-new-hosts.ts";
import { knownSwarm, makeContext, managerAmong, refreshContext } from "./choose-swarm.ts";
import { eachHost, noting, persistently, throwIf, withHosts } from "./each-host.ts";
import { ask, type ExaminedHost, examineHosts, readDaemon } from "./examine-hosts.ts";
import { inherit, vacate } from "./former-place.ts";
import {
  type AddFlags,
  aptTimeoutMs,
  isContextName,
  parseAddressChoice,
  parseHosts,
  parseManagers,
} from "./host-flags.ts";
import { membershipProblem, needsPackage, type Offer } from "./host-problems.ts";
import { Installer } from "./installer.ts";
import { awaitNode, initSwarm, joinSwarm } from "./join-swarm.ts";
import { chosenManagers, managersLabel } from "./marks.ts";
import { reportText } from "./network-report.ts";
import { NodeLogins } from "./node-logins.ts";
import { choosePackages } from "./packages.ts";
import { joinSocketGroup } from "./socket-group.ts";
import { nameOf } from "./upgrade-order.ts";

/** A join that an earlier run has begun ends by itself soon after its port is opened. */
const pendingMsMax = 30_000;

/** Runs `node add`. Each run looks at the hosts, and does what is missing. */
export async function addNodes(
  session: Session,
  texts: readonly string[],
  flags: AddFlags,
): Promise<void> {
  const addresses = parseHosts(texts);
  const offer = choosePackages(flags.package);
  const installer = new Installer(session, aptTimeoutMs(flags));
  const wishes = {
    offer,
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
  const known = await knownSwarm(session, flags.name, addresses[0]?.host);

  await withHosts(session, addresses, async (remotes, open) => {
    const check = async () => {
      session.print(`Checking ${remotes.map(({ name }) => name).join(", ")}`);
      const hosts = await settled(session, await examineHosts(session, remotes));
      const first = must(hosts[0], "the first host");
      const manager = known.client ? undefined : await managerAmong(hosts, known);
      const found = known.client ?? manager?.remote.client;
      const inSwarm = { ...session, client: found ?? first.remote.client };
      const logins = new NodeLogins(inSwarm, open, undefined, hosts);
      const plan = await checkNewHosts(
        { session: inSwarm, hasSwarm: found !== undefined, installer, logins },
        hosts,
        wishes,
      );
      const { fresh, formers, promoted } = plan;
      for (const host of fresh) session.print(planText(host, found, formers.has(host.remote)));
      for (const node of promoted) session.print(`${nameOf(node)} becomes a manager too`);
      const lacking = fresh.filter((host) => needsPackage(host, offer));
      const packages = await offer.load(session, lacking);
      return { hosts, entry: manager ?? first, found, inSwarm, plan, packages };
    };
    const { hosts, entry, found, inSwarm, plan, packages } = await noting(
      "No host was changed.",
      check,
    );
    const { fresh } = plan;
    if (found !== undefined && flags.encrypted !== undefined)
      await warnOfEncryption(inSwarm, flags.encrypted);

    const change = async () => {
      await eachHost(session, fresh, (host) => prepare(session, installer, host, offer, packages));
      const founders = found === undefined ? fresh.slice(0, 1) : [];
      await eachHost(session, founders, (host) => initSwarm(host, flags.encrypted ?? true));
      const wanted = flags.name ?? known.lost?.context;
      const context = known.client
        ? known.client.endpoint.context
        : await makeContext(session, entry, wanted, found === undefined);
      if (wishes.managers !== undefined) await storeChoice(inSwarm, wishes.managers);
      await bringIn(inSwarm, hosts, { ...plan, fresh: fresh.slice(founders.length) });
      await refreshContext(context);
      await checkSwarm(inSwarm, hosts);
    };
    await noting("The same command continues where this one has stopped.", change);
  });
}

async function bringIn(
  session: Session,
  hosts: readonly ExaminedHost[],
  { fresh, formers, promoted }: AddPlan,
): Promise<void> {
  for (const former of formers.values()) await vacate(session, former);
  const join = async (host: ExaminedHost): Promise<void> => {
    const planned = fresh.find(({ remote }) => remote === host.remote);
    const former = formers.get(host.remote);
    // It must get no task before it has its labels.
    if (planned !== undefined) await joinSwarm(session, planned, former ? "pause" : "active");
    const node = await awaitNode(session, host);
    if (former !== undefined) await inherit(session, node, former);
  };
  // Raft takes one new member at a time.
  const workers = fresh.filter(({ role }) => role === "worker");
  for (const host of hosts) {
    if (!workers.some(({ remote }) => remote === host.remote))
      await eachHost(session, [host], join);
  }
  for (const node of promoted) {
    await giveRole(session, node, "manager");
    session.print(`${nameOf(node)} is ready as a manager`);
  }
  await eachHost(session, workers, join);
}

function storeChoice(session: Session, managers: number): Promise<void> {
  return persistently(session, pendingMsMax, async () => {
    const { Spec, Version } = await ask(session.client.swarm.inspect);
    if (chosenManagers(Spec.Labels) === managers) return;
    const Labels = { ...Spec.Labels, [managersLabel]: String(managers) };
    await session.client.swarm.update({ ...Spec, Labels }, { version: Version.Index });
  });
}

async function settled(session: Session, hosts: readonly ExaminedHost[]): Promise<ExaminedHost[]> {
  const settle = async (host: ExaminedHost): Promise<ExaminedHost> => {
    const daemon = await readDaemon(host.remote.client);
    if (daemon.state === "pending") throw new Error("pending");
    return { ...host, daemon };
  };
  return await Promise.all(
    hosts.map(async (host) =>
      host.daemon?.state === "pending"
        ? await persistently(session, pendingMsMax, () => settle(host)).catch(() => host)
        : host,
    ),
  );
}

async function warnOfEncryption(session: Session, isWanted: boolean): Promise<void> {
  const { Spec } = await ask(session.client.swarm.inspect);
  if ((encryptedIn(Spec.Labels) === "true") === isWanted) return;
  const change = `skep swarm update --encrypted=${isWanted}`;
  session.warn(
    `the swarm exists already, and keeps its encryption as it is; "${change}" changes that`,
  );
}

function planText(
  { name, facts, role, ip, port }: NewHost,
  swarm: ApiClient | undefined,
  isBack: boolean,
): string {
  const place = role === "manager" ? formatHostPort(ip, port) : ip;
  const which = swarm === undefined ? "a new swarm" : `the swarm of ${swarm.host}`;
  return `${name}: ${facts.hostname} (${facts.system.name}) becomes a ${role} of ${which}, at ${place}${isBack ? ", in its former place" : ""}`;
}

/** Leaves the host with a daemon of the offered version, which is in no swarm. */
async function prepare(
  session: Session,
  installer: Installer,
  host: NewHost,
  offer: Offer,
  packages: ReadonlyMap<string, Buffer>,
): Promise<void> {
  const { remote, socketGroup, facts } = host;
  let { daemon } = host;
  if (socketGroup !== undefined) {
    session.print(
      `${host.name}: adding ${remote.user} to the group ${socketGroup.group}, which may use the daemon`,
    );
    await joinSocketGroup(remote, socketGroup);
  }
  if (needsPackage(host, offer)) {
    await installer.stage(remote, must(packages.get(facts.architecture), "the host's package"));
    daemon = await installer.install(remote, offer.version, ["wireguard-tools"]);
  } else if (socketGroup !== undefined) daemon = await installer.restart(remote);
  throwIf(membershipProblem(daemon));
}

/** Warns of what the doctor finds on the hosts, and throws if the network has problems. */
async function checkSwarm(session: Session, hosts: readonly ExaminedHost[]): Promise<void> {
  await eachHost(session, hosts, async ({ name, remote }) => {
    const { Problems } = await ask(remote.client.system.doctor);
    for (const { Problem, Remedy } of Problems)
      session.warn(`${name}: ${Problem}\n  To fix it: ${Remedy}`);
  });
  session.print("Checking the network\n");
  const report = await session.client.networks.check();
  session.print(reportText(report));
  // A swarm works over a slow path too.
  if (report.Problems.some(({ Kind }) => Kind !== "latency" && Kind !== "loss"))
    throw new Error("The nodes have joined, but their network does not work yet.");
}
