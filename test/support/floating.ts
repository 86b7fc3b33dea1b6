import { runCommand } from "../../src/base/command.ts";
import type { TestDaemon } from "./test-daemon.ts";
import type { TestHost } from "./test-hosts.ts";
import { until } from "./until.ts";

/** Pulls the host's cable at the switch, or plugs it in. Unlike a partition, that also stops ARP. */
export async function setCable({ name }: TestHost, state: "down" | "up"): Promise<void> {
  const [network, number] = name.split("-h");
  await runCommand("ip", ["-n", `${network}-sw`, "link", "set", `p${number}`, state]);
}

/** Those of the nodes whose kernel has the address. */
export async function holdersOf(ip: string, nodes: readonly TestDaemon[]): Promise<TestDaemon[]> {
  const shown = await Promise.all(
    nodes.map(({ host }) => host.exec(["ip", "address", "show", "to", ip])),
  );
  return nodes.filter((_, index) => shown[index] !== "");
}

/** Waits until exactly one of the nodes has the address. */
export function soleHolder(ip: string, nodes: readonly TestDaemon[]): Promise<TestDaemon> {
  const find = async () => {
    const [first, second] = await holdersOf(ip, nodes);
    return second === undefined && first;
  };
  return until(`one holder of ${ip}`, 90_000, find, 200);
}
