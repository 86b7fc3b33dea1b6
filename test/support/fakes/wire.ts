import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { macOf } from "../../../src/base/ip.ts";
import { getJson } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import type { NetworkTask } from "../networks/network-services.ts";
import { until } from "../until.ts";

/** Records the packets on a test host's link that match the filter. The result ends that, and resolves with them. */
export async function capture(
  host: TestHost,
  filter: string,
): Promise<(lastText?: string) => Promise<Buffer>> {
  const file = join(host.stateDir, "capture.pcap");
  const record = `exec tcpdump -i eth0 --immediate-mode -B 32768 -U -w - '${filter}' >${file}`;
  const tcpdump = host.spawn("sh", ["-c", record]);
  await once(must(tcpdump.stderr ?? undefined, "tcpdump's messages"), "data");
  return async (lastText = "") => {
    // tcpdump discards the packets that it has not yet read when it is killed.
    await until("the last packet", 30_000, async () => readFileSync(file).includes(lastText));
    tcpdump.kill();
    await once(tcpdump, "exit");
    return readFileSync(file);
  };
}

/** Runs a shell command in the task's network namespace. */
export async function inside({ pid }: NetworkTask, command: string): Promise<string> {
  const args = [`--net=/proc/${pid}/ns/net`, "sh", "-c", command];
  return (await runCommand("nsenter", args, { timeoutMs: 120_000 })).stdout;
}

export async function vniOf(manager: TestDaemon, network: string): Promise<string> {
  const { Options } = await getJson<NetworkJson>(manager, `/networks/${network}`);
  return must(Options?.["com.docker.network.driver.overlay.vxlanid_list"], "the identifier");
}

/** Sends a UDP packet in plain VXLAN to an address behind a test host, from a device of its own in place of a node's. */
export async function sendVxlan(
  from: TestHost,
  to: { host: TestHost; vni: string; address: string; port: number },
): Promise<void> {
  const { host, vni, address, port } = to;
  const script = `set -e
    ip link add stranger up type vxlan id ${vni} dstport 4999
    ip addr add ${address.replace(/\d+$/, "250")}/24 dev stranger
    ip neigh add ${address} lladdr ${macOf(address)} dev stranger
    bridge fdb add ${macOf(address)} dev stranger dst ${host.ip} port 4789
    echo hello >/dev/udp/${address}/${port}
    ip link del stranger`;
  await from.exec(["bash", "-c", script]);
}
