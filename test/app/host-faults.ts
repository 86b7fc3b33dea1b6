import type { TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";

/** The node's host name, as commands take it. */
export function hostnameOf({ host }: TestDaemon): string {
  return host.name.replace(/^.*-/, "");
}

/** All nodes but this one. */
export function othersThan(cluster: TestCluster, node: TestDaemon): TestDaemon[] {
  return cluster.members.filter((other) => other !== node);
}

/** Ends the daemon and all containers of a host at once. */
export async function cutPower(node: TestDaemon): Promise<void> {
  await node.host.die();
  await node.stop("SIGKILL");
}

/** Shuts a host down in order. SIGPWR has the same effect as systemd's state "stopping". */
export async function shutDown(node: TestDaemon): Promise<void> {
  await node.stop("SIGPWR");
  await node.host.die();
}

/** Starts a host that was switched off. Only its disk is as before. */
export async function switchOn(node: TestDaemon): Promise<void> {
  await node.host.boot();
  await node.start();
}

/** Cuts a node off from the others until `node.host.heal()`. The customers still reach both sides. */
export async function cutOff(cluster: TestCluster, node: TestDaemon): Promise<void> {
  await node.host.partition(othersThan(cluster, node).map(({ host }) => host));
}
