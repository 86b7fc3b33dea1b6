import type { NodeJson } from "../../api/wire/node.ts";
import { must } from "../../base/assert.ts";
import { errorMessage } from "../../base/errors.ts";
import { parseAddress } from "../../client/connection/endpoint.ts";
import { formatTable } from "../../client/text/table.ts";
import type { Session } from "../session.ts";
import { printAddedBackups } from "../volume/added-backups.ts";
import {
  forEachHost,
  retryUntilTimeout,
  throwIfProblem,
  throwProblems,
  withErrorNote,
  withHosts,
} from "./each-host.ts";
import { callWithTimeout, type ExaminedHost, examineHosts, readDaemon } from "./examine-hosts.ts";
import { aptTimeoutMs, parseHosts, type UpgradeFlags } from "./host-flags.ts";
import { packageProblem, type TargetBuild } from "./host-problems.ts";
import { Installer } from "./installer.ts";
import { choosePackages } from "./packages.ts";
import { settleUpgradeBackups, writeUpgradeBackup } from "./upgrade-backups.ts";
import {
  isNodeHealthy,
  nextNode,
  nodeDisplayName,
  nodeStatusRows,
  orderProblem,
  restartProblem,
  sshAddressOf,
} from "./upgrade-order.ts";
import { nodeVersion, swarmSkewProblem } from "./versions.ts";

const rejoinTimeoutMs = 120_000;
const electionMsMax = 30_000;

/** Runs `node upgrade`. It stores no progress: a second run simply upgrades the nodes that are still outdated. */
export async function upgradeNodes(
  session: Session,
  texts: readonly string[],
  flags: UpgradeFlags,
): Promise<void> {
  const named = parseHosts(texts);
  const target = choosePackages(flags.package);
  const installer = new Installer(session, aptTimeoutMs(flags));
  await readDaemon(session.client); // Throws if the daemon is dockerd.
  const nodes = await callWithTimeout(session.client.nodes.list);
  const needsUpgrade = (node: NodeJson) =>
    flags.reinstall === true || nodeVersion(node) !== target.version;
  const context = parseAddress(session.client.host);
  const login = context.kind === "ssh" ? context : {};
  const skew = swarmSkewProblem(nodes, target.version, (node) => sshAddressOf(node, login));
  if (skew !== undefined) throw new Error(`${skew}\nNo node was changed.`);
  const outdatedHosts = () =>
    parseHosts(nodes.filter(needsUpgrade).map((node) => sshAddressOf(node, login)));

  await withHosts(session, named.length > 0 ? named : outdatedHosts(), async (remotes) => {
    const check = async () => {
      if (remotes.length > 0)
        session.print(`Checking ${remotes.map(({ name }) => name).join(", ")}`);
      const hosts = checkHosts(await examineHosts(session, remotes), nodes, needsUpgrade, target);
      await forEachHost(session, hosts, ({ remote }) => installer.check(remote));
      return { hosts, packages: await target.load(session, hosts) };
    };
    const unchangedNote =
      'No node was changed. To leave a host out or log in differently, name the hosts: "skep node upgrade ssh://USER@HOST …".';
    const { hosts, packages } = await withErrorNote(unchangedNote, check);
    if (hosts.length === 0)
      return await finish(
        session,
        target.version,
        `Nothing needs an upgrade to ${target.version}.`,
      );
    try {
      await writeUpgradeBackup(session);
      await forEachHost(session, hosts, ({ remote, info }) =>
        installer.stage(remote, must(packages.get(info.architecture), "the host's package")),
      );
      await replaceDaemons(session, installer, hosts, target.version);
    } catch (cause) {
      await printNodeStatus(session, "The upgrade has stopped.");
      const note =
        "Containers keep running. The same command continues with the nodes that are still old.";
      throw new Error(`${errorMessage(cause)}\n${note}`, { cause });
    }
    await finish(session, target.version, `The upgrade to ${target.version} is complete.`);
  });
}

/** Throws if any host cannot be upgraded. Returns the hosts that need the upgrade. */
function checkHosts(
  hosts: readonly ExaminedHost[],
  nodes: readonly NodeJson[],
  needsUpgrade: (node: NodeJson) => boolean,
  target: TargetBuild,
): ExaminedHost[] {
  const nodeOf = ({ daemon }: ExaminedHost) => nodes.find(({ ID }) => ID === daemon?.nodeId);
  const chosen = hosts.map(({ daemon }) => daemon?.nodeId ?? "");
  const problemOf = (host: ExaminedHost): string | undefined => {
    const node = nodeOf(host);
    if (host.daemon === undefined)
      return 'its daemon does not answer.\nRun "systemctl start skepd" there, or see why in "journalctl -u skepd".';
    if (host.daemon.state === "locked") return 'it is locked.\nRun "skep swarm unlock" there.';
    if (node === undefined)
      return "it is not a node of this swarm.\nCheck the address and the context.";
    if (!needsUpgrade(node)) return undefined;
    return packageProblem(host, target) ?? orderProblem(node, nodes, chosen, target.version);
  };
  throwProblems(hosts.map((host) => [host.name, problemOf(host)]));
  return hosts.filter((host) => needsUpgrade(must(nodeOf(host), "the host's node")));
}

async function finish(session: Session, version: string, summary: string): Promise<void> {
  await printNodeStatus(session, summary);
  // This fails in a swarm without a repository.
  await printAddedBackups(session).catch(() => {});
  const nodes = await readNodes(session).catch(() => undefined);
  const isDone = (node: NodeJson) => isNodeHealthy(node) && nodeVersion(node) === version;
  // The upgrade has succeeded, so this must not fail the command.
  await settleUpgradeBackups(session, nodes?.every(isDone) ?? false).catch((error: unknown) =>
    session.warn(
      `the upgrade's backup is not deleted: ${errorMessage(error)}; run the command again`,
    ),
  );
}

async function replaceDaemons(
  session: Session,
  installer: Installer,
  hosts: readonly ExaminedHost[],
  version: string,
): Promise<void> {
  const { UnlockKey } = await callWithTimeout(session.client.swarm.unlockKey);
  const waiting = new Map(hosts.map((host) => [host.daemon?.nodeId ?? "", host]));
  for (;;) {
    // Recompute the order each time, because leadership may have moved.
    const node = nextNode(await readNodes(session), [...waiting.keys()]);
    if (node === undefined) return;
    await forEachHost(
      session,
      [must(waiting.get(node.ID), "the node's host")],
      async ({ remote }) => {
        await retryUntilTimeout(session, electionMsMax, async () => {
          throwIfProblem(restartProblem(node, await readNodes(session)));
        });
        await installer.install(remote, version);
        await retryUntilTimeout(session, rejoinTimeoutMs, async () => {
          const { state } = await readDaemon(remote.client);
          if (state === "locked") await remote.client.swarm.unlock({ UnlockKey });
          const current = (await readNodes(session)).find(({ ID }) => ID === node.ID);
          const isUpgraded = current && isNodeHealthy(current) && nodeVersion(current) === version;
          if (state === "active" && isUpgraded) return;
          throw new Error('it has not returned to the swarm.\n"skep info" there says why.');
        });
        session.print(`${remote.name}: ${nodeDisplayName(node)} is back with ${version}`);
      },
    );
    waiting.delete(node.ID);
  }
}

function readNodes(session: Session): Promise<NodeJson[]> {
  return retryUntilTimeout(session, electionMsMax, () =>
    callWithTimeout(session.client.nodes.list),
  );
}

async function printNodeStatus(session: Session, summary: string): Promise<void> {
  const table = await readNodes(session).then(
    (nodes) => formatTable(["NODE", "ROLE", "VERSION", "STATUS"], nodeStatusRows(nodes)),
    (error: unknown) => `The nodes cannot be listed: ${errorMessage(error)}`,
  );
  session.print(`\n${table}\n\n${summary}`);
}
