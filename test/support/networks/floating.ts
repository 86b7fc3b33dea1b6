import { runCommand } from "../../../src/base/command.ts";
import { linkIndex } from "../../../src/base/kernel/bpf.ts";
import { inNetworkNamespace } from "../../../src/base/kernel/linux.ts";
import { NeighbourSocket } from "../../../src/platform/sites/worker/floating/neighbour-socket.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";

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

/** Those of the nodes that answer when `from` asks its link for the address, until five answers have come. */
export async function answerersOf(
  ip: string,
  from: TestHost,
  nodes: readonly TestDaemon[],
): Promise<TestDaemon[]> {
  const macOf = async (host: TestHost) =>
    String(JSON.parse(await host.exec(["ip", "-j", "link", "show", "eth0"]))[0].address);
  const [own = "", ...macs] = await Promise.all(
    [from, ...nodes.map(({ host }) => host)].map(macOf),
  );
  const open = () => new NeighbourSocket(ip, linkIndex("eth0"));
  const socket = inNetworkNamespace(`/run/netns/${from.name}`, open);
  const answers: string[] = [];
  const ask = () => {
    socket.send("probe", own);
    return (
      answers.push(
        ...socket.readClaims().flatMap((claim) => (claim.isAnnouncement ? [] : claim.mac)),
      ) >= 5
    );
  };
  await until(`answers for ${ip}`, 90_000, ask, 100).finally(() => socket.close());
  return nodes.filter((_, index) => answers.includes(macs[index] ?? ""));
}

/** Waits until exactly one of the nodes has the address. */
export function soleHolder(ip: string, nodes: readonly TestDaemon[]): Promise<TestDaemon> {
  const find = async () => {
    const [first, second] = await holdersOf(ip, nodes);
    return second === undefined && first;
  };
  return until(`one holder of ${ip}`, 90_000, find, 200);
}
