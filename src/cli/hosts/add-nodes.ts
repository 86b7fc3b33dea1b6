import { encryptedIn } from "../../api/syntax/network-settings.ts";
import { must } from "../../base/assert.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import { checkNewHosts, type NewHost } from "./check-new-hosts.ts";
import { knownSwarm, makeContext } from "./choose-swarm.ts";
import { eachHost, noting, persistently, withHosts } from "./each-host.ts";
import { ask, type ExaminedHost, examineHosts, readDaemon } from "./examine-hosts.ts";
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
import { reportText } from "./network-check.ts";
import { choosePackages } from "./packages.ts";
import { joinSocketGroup } from "./socket-group.ts";

/** A join that an earlier run has begun ends by itself soon after its port is opened. */
const pendingMsMax = 30_000;

/** Runs `node add`. It keeps no record: each run looks at the hosts, and does what is missing. */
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

  await withHosts(session, addresses, async (remotes) => {
    const check = async () => {
      session.print(`Checking ${remotes.map(({ name }) => name).join(", ")}`);
      const hosts = await settled(session, await examineHosts(session, remotes));
      const first = must(hosts[0], "the first host");
      const found = known ?? (first.daemon?.isManager ? first.remote.client : undefined);
      const fresh = await checkNewHosts(session, installer, hosts, found, wishes);
      for (const host of fresh) session.print(planText(host, found));
      const lacking = fresh.filter((host) => needsPackage(host, offer));
      const packages = await offer.load(
        session,
        lacking.map(({ facts }) => facts.architecture),
      );
      return { hosts, first, found, fresh, packages };
    };
    const { hosts, first, found, fresh, packages } = await noting(
      () => "No host was changed.",
      check,
    );
    const swarm = found ?? first.remote.client;
    if (found !== undefined && flags.encrypted !== undefined)
      await warnOfEncryption(session, found, flags.encrypted);

    const change = async () => {
      await eachHost(session, fresh, (host) => prepare(session, installer, host, offer, packages));
      const founders = found === undefined ? fresh.slice(0, 1) : [];
      await eachHost(session, founders, (host) => initSwarm(host, flags.encrypted ?? true));
      if (known === undefined) await makeContext(session, first, flags.name);
      const joining = fresh.slice(founders.length);
      const bringIn = async (host: ExaminedHost): Promise<void> => {
        const planned = joining.find(({ remote }) => remote === host.remote);
        if (planned !== undefined) await joinSwarm(session, swarm, planned);
        await awaitNode(session, swarm, host);
      };
      // Raft takes one new member at a time.
      const workers = joining.filter(({ role }) => role === "worker");
      for (const host of hosts) {
        if (!workers.some(({ remote }) => remote === host.remote))
          await eachHost(session, [host], bringIn);
      }
      await eachHost(session, workers, bringIn);
      await checkSwarm(session, swarm, hosts);
    };
    await noting(() => "The same command continues where this one has stopped.", change);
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

async function warnOfEncryption(
  session: Session,
  swarm: ApiClient,
  isWanted: boolean,
): Promise<void> {
  const { Spec } = await ask(swarm.swarm.inspect);
  if ((encryptedIn(Spec.Labels) === "true") === isWanted) return;
  const change = `skep swarm update --encrypted=${isWanted}`;
  session.warn(
    `the swarm exists already, and keeps its encryption as it is; "${change}" changes that`,
  );
}

function planText({ name, facts, role, ip, port }: NewHost, swarm: ApiClient | undefined): string {
  const place = role === "manager" ? formatHostPort(ip, port) : ip;
  const which = swarm === undefined ? "a new swarm" : `the swarm of ${swarm.host}`;
  return `${name}: ${facts.hostname} (${facts.system.name}) becomes a ${role} of ${which}, at ${place}`;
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
  const problem = membershipProblem(daemon);
  if (problem !== undefined) throw new Error(problem);
}

/** Warns of what the doctor finds on the hosts, and throws if the network has problems. */
async function checkSwarm(
  session: Session,
  swarm: ApiClient,
  hosts: readonly ExaminedHost[],
): Promise<void> {
  await eachHost(session, hosts, async ({ name, remote }) => {
    const { Problems } = await ask(remote.client.system.doctor);
    for (const { Problem, Remedy } of Problems)
      session.warn(`${name}: ${Problem}\n  To fix it: ${Remedy}`);
  });
  session.print("Checking the network\n");
  const report = await swarm.networks.check();
  session.print(reportText(report));
  // A swarm works over a slow path too.
  if (report.Problems.some(({ Kind }) => Kind !== "latency" && Kind !== "loss"))
    throw new Error("The nodes have joined, but their network does not work yet.");
}
