import { readdir, readFile, readlink } from "node:fs/promises";
import type { CollectorAddress } from "../../../../api/syntax/log-collector.ts";
import type { PortConfig } from "../../../../gen/skep/PortConfig.ts";

// Detects whether a task is the log collector itself. A collector that prints what it receives would otherwise be fed
// its own output forever. Only the port is compared, because NAT or a load balancer can make any address lead to this
// cluster.

/** A server opens its listening socket early, so only low file descriptors are checked. */
const filesMax = 256;
const processesMax = 64;

/** Whether a task publishes the collector's port. */
export function publishesCollectorPort(
  ports: readonly PortConfig[],
  { protocol, port }: CollectorAddress,
): boolean {
  const portProtocol = protocol === "udp" ? "UDP" : "TCP";
  return ports.some((config) => config.publishedPort === port && config.protocol === portProtocol);
}

/** Whether one of these processes in the host's network listens at the collector's port. */
export async function listensOnCollectorPort(
  pids: readonly number[],
  address: CollectorAddress,
): Promise<boolean> {
  const sockets = await listeningSockets(address);
  if (sockets.length === 0) return false;
  for (const pid of pids.slice(0, processesMax)) {
    const names = await readdir(`/proc/${pid}/fd`).catch(() => []);
    const links = names
      .filter((name) => Number(name) < filesMax)
      .map((name) => readlink(`/proc/${pid}/fd/${name}`).catch(() => ""));
    if ((await Promise.all(links)).some((link) => sockets.includes(link))) return true;
  }
  return false;
}

// proc_net(5): the state 0A is LISTEN, and 07 that of an unconnected UDP socket. The tenth column has the inode.
async function listeningSockets({ protocol, port }: CollectorAddress): Promise<string[]> {
  const [table, state] = protocol === "udp" ? ["udp", "07"] : ["tcp", "0A"];
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(String.raw`:${hex} 0+:0000 ${state}(?: +\S+){5} +(\d+)`, "g");
  const texts = await Promise.all(
    [table, `${table}6`].map((name) =>
      readFile(`/proc/thread-self/net/${name}`, "latin1").catch(() => ""),
    ),
  );
  return Array.from(texts.join("").matchAll(row), ([, inode]) => `socket:[${inode}]`);
}
