import type { TestHost } from "../../test/support/cluster/test-hosts.ts";

// The links that Skep's networks are compared with. They connect the hosts themselves, without containers or bridges.

type Hosts = readonly [TestHost, TestHost];

/** Connects two hosts by VXLAN. Returns the address of the second. */
export async function vxlanByHand(hosts: Hosts): Promise<string> {
  for (const [at, host] of hosts.entries()) {
    await host.exec([
      "sh",
      "-ec",
      `ip link add byhand up type vxlan id 7 dstport 4790 dev eth0 remote ${hosts[1 - at]?.ip}
      ip addr add 192.0.2.${at + 1}/24 dev byhand`,
    ]);
  }
  return "192.0.2.2";
}

/** Connects two hosts by the same kind of WireGuard that Skep uses. Returns the address of the second. */
export async function wireguardByHand(hosts: Hosts): Promise<string> {
  for (const host of hosts) {
    await host.exec(["sh", "-ec", `cd ${host.stateDir}; wg genkey | tee key | wg pubkey >key.pub`]);
  }
  for (const [at, host] of hosts.entries()) {
    const [link, other] = [host.name, hosts[1 - at]];
    await host.exec([
      "sh",
      "-ec",
      `ip link add ${link} type wireguard || wireguard-go ${link}
      wg set ${link} listen-port 51821 private-key ${host.stateDir}/key \\
        peer "$(cat ${other?.stateDir}/key.pub)" endpoint ${other?.ip}:51821 allowed-ips 198.51.100.0/24
      ip addr add 198.51.100.${at + 1}/24 dev ${link}
      ip link set ${link} up`,
    ]);
  }
  return "198.51.100.2";
}

/** Deletes the WireGuard devices, so that wireguard-go removes its control sockets. */
export async function removeWireguard(hosts: readonly TestHost[]): Promise<void> {
  for (const host of hosts) await host.exec(["sh", "-c", `ip link del ${host.name} || true`]);
}
