import assert from "node:assert/strict";
import { dockerCli, fetchFrom, type Hosts, joinCommandIn } from "./hosts.ts";

const join = `${dockerCli} network connect secure one`;
const leave = `${dockerCli} network disconnect secure one`;
const inTunnel = "nsenter --net=/run/skep/tunnel";
const secondAddress = "10.99.0.200";
const request = `printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 9 ${secondAddress} 80`;
/** Asks the second host's container, and then lists the device that has carried the request. */
const askSecond = `until ${dockerCli} exec one sh -c '${request}' | grep 1.27; do sleep 1; done
  ${inTunnel} ip -d link show`;

/** Needs an unencrypted cluster with the container "one" on each host. It must run before a firewall closes 51820/udp. */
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

/** Leaves the cluster that the hosts are in. Needs ufw on Debian 12, with only the ports that Docker Swarm needs. */
export function checkDefaultEncryption(hosts: () => Hosts): void {
  it("encrypts a swarm that Docker's CLI creates, and checks the tunnel's port at a join", async () => {
    const { debian12, debian13 } = hosts();
    await Promise.all([debian12, debian13].map((host) => host.run("skep swarm leave --force")));
    const token = await debian12.run(`set -e
      ${dockerCli} swarm init --advertise-addr ${debian12.ip}
      skep swarm join-token worker`);
    const joinSwarm = `${joinCommandIn(token)} --advertise-addr ${debian13.ip}`;
    await debian13.run(
      "nft 'table ip cloud { chain c { type filter hook input priority 0; udp dport 51820 drop; }; }'",
    );
    assert.match(await debian13.run(`! ${joinSwarm} 2>&1`), /open 51820\/udp/);
    assert.equal(await debian12.run("skep node ls --format '{{.Hostname}}'"), "host1\n");
    // One open side is enough for WireGuard.
    await debian13.run(`nft delete table ip cloud && ${joinSwarm}`);
    await debian12.run(
      "skep service create -d --name web --constraint node.hostname==host2 -p 8080:80 nginx:1.27",
    );
    // The first host has no task, so the request travels through the ingress network.
    assert.equal(await fetchFrom(debian13, "http://host1:8080/"), "1.27\n");
    assert.match(await debian12.run(`${inTunnel} ip -d link show`), /^ +wireguard /m);
  });
}
