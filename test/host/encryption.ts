import assert from "node:assert/strict";
import { dockerCli, type Hosts } from "./hosts.ts";

const join = `${dockerCli} network connect secure one`;
const leave = `${dockerCli} network disconnect secure one`;
const inTunnel = "nsenter --net=/run/skep/tunnel";
const secondAddress = "10.99.0.200";
const request = `printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 9 ${secondAddress} 80`;
/** Asks the second host's container, and then lists the device that has carried the request. */
const askSecond = `until ${dockerCli} exec one sh -c '${request}' | grep 1.27; do sleep 1; done
  ${inTunnel} ip -d link show`;

/** Needs a cluster with the container "one" on each host. It must run before a firewall closes 51820/udp. */
export function checkEncryption(hosts: () => Hosts): void {
  it("carries an encrypted network through the kernel's WireGuard", async () => {
    const { debian12, debian13 } = hosts();
    await debian12.run(
      `${dockerCli} network create -d overlay --opt encrypted --attachable --subnet 10.99.0.0/24 secure`,
    );
    const devices = await Promise.all([
      debian12.run(`${join} && ${askSecond}`),
      debian13.run(`${join} --ip ${secondAddress} && ${inTunnel} ip -d link show`),
    ]);
    for (const device of devices) assert.match(device, /^ +wireguard /m);
  });

  it("carries it between wireguard-go and the kernel's WireGuard", async () => {
    const { debian12, debian13 } = hosts();
    const device = await debian12.run(`set -e
      ${leave}
      while [ -e /run/skep/tunnel ]; do sleep 0.5; done
      echo 'install wireguard /bin/false' >/etc/modprobe.d/no-wireguard.conf
      rmmod wireguard
      ${join}
      ${askSecond}`);
    assert.match(device, /^ +tun /m);
    assert.doesNotMatch(await debian12.run("journalctl -u skepd -o cat"), /cannot tune/);
    await Promise.all([
      debian12.run(`set -e
        ${leave}
        rm /etc/modprobe.d/no-wireguard.conf
        while pgrep -x wireguard-go; do sleep 0.5; done`),
      debian13.run(leave),
    ]);
  });
}
