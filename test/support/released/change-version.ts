import type { NodeJson } from "../../../src/api/wire/node.ts";
import { getJson, nodesOf, type TestCluster } from "../cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

/**
 * Stops all daemons, and then starts them from a build. That is the way from a release which may not run beside that
 * build. The containers keep running.
 */
export async function upgradeStopped(cluster: TestCluster, build = projectRoot): Promise<void> {
  await Promise.all(cluster.daemons.map((daemon) => daemon.stop()));
  await Promise.all(cluster.daemons.map((daemon) => daemon.restartAs(build)));
  for (const daemon of cluster.members) await untilBack(cluster, daemon);
}

/** Replaces the daemon of one node while the others run, and waits as the manual says. */
export async function changeVersion(
  cluster: TestCluster,
  daemon: TestDaemon,
  build: string,
): Promise<void> {
  await daemon.restartAs(build);
  await untilBack(cluster, daemon);
}

/** Waits until the node has reported the version that it runs, and no node is missing. */
async function untilBack(cluster: TestCluster, daemon: TestDaemon): Promise<void> {
  const { ServerVersion } = await getJson<{ ServerVersion: string }>(daemon, "/info");
  // Some clusters are made of spare hosts, so any daemon may be a manager.
  const asked = [...cluster.daemons.filter((other) => other !== daemon), daemon];
  const isBack = async () => {
    const nodes = await firstNodeList(asked);
    const own = nodes.find(({ Status }) => Status.Addr === daemon.host.ip);
    return (
      own?.Description?.Engine?.EngineVersion === ServerVersion &&
      nodes.every(({ Status }) => Status.State === "ready") &&
      nodes.every(({ ManagerStatus }) => ManagerStatus?.Reachability !== "unreachable")
    );
  };
  await until(`${daemon.host.name} with ${ServerVersion}`, 120_000, isBack, 250);
}

async function firstNodeList(daemons: readonly TestDaemon[]): Promise<NodeJson[]> {
  for (const daemon of daemons) {
    const nodes = await nodesOf(daemon).catch(() => undefined);
    if (nodes !== undefined) return nodes;
  }
  return [];
}
