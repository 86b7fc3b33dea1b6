import { setTimeout as pause } from "node:timers/promises";
import { runCommand } from "../../../src/base/command.ts";
import type { TestHost } from "../cluster/test-hosts.ts";

const ethernetBytes = 14;

/** Changes the switch's end of a host's link. With "down", the host loses its carrier. */
export async function setSwitchPort({ name }: TestHost, ...settings: string[]): Promise<void> {
  const [network, number] = name.split("-h");
  await runCommand("ip", ["-n", `${network}-sw`, "link", "set", `p${number}`, ...settings]);
}

/** Sets the MTU at both ends of a host's link. */
export async function setMtu(host: TestHost, mtu: number): Promise<void> {
  await setSwitchPort(host, "mtu", String(mtu));
  await host.exec(["ip", "link", "set", "eth0", "mtu", String(mtu)]);
}

/** Measures the IPv4 traffic between two hosts: the sum of both directions, with Ethernet headers. */
export async function bytesPerSecond(
  host: TestHost,
  peer: TestHost,
  seconds: number,
): Promise<number> {
  const table = `table ip traffic_${peer.ip.replaceAll(".", "_")}`;
  await host.exec(
    ["nft", "-f", "-"],
    `${table} {
      counter total {}
      chain in { type filter hook prerouting priority -600; ip saddr ${peer.ip} counter name total; }
      chain out { type filter hook postrouting priority 600; ip daddr ${peer.ip} counter name total; }
    }`,
  );
  const startMs = performance.now();
  await pause(seconds * 1_000);
  const listing = await host.exec(["nft", `list ${table}`]);
  const elapsedSeconds = (performance.now() - startMs) / 1_000;
  await host.exec(["nft", `delete ${table}`]);
  const [, packets, bytes] = /packets (\d+) bytes (\d+)/.exec(listing) ?? [];
  return (Number(bytes) + Number(packets) * ethernetBytes) / elapsedSeconds;
}
