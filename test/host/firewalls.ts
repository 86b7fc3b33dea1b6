import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { dockerCli, fetchFrom, type Hosts } from "./hosts.ts";

/** The commands that an administrator runs on each of the two hosts. */
interface Firewalls {
  readonly name: string;
  readonly debian12: string;
  readonly debian13: string;
}

const workerPorts = '<port port="7947" protocol="tcp"/><port port="4789" protocol="udp"/>';

// ufw stays on for the checks that follow, and firewalld until the reboot. Both are configured in their files where
// that saves a command, because each command takes ten seconds or more.
const cases: readonly Firewalls[] = [
  {
    name: "a policy that drops forwarded packets, and a ruleset that was flushed",
    debian12: "iptables -P FORWARD DROP",
    debian13: "nft flush ruleset",
  },
  {
    name: "a Docker Engine that was restarted, and firewalld with its default zone",
    debian12: "systemctl start docker && systemctl restart docker",
    debian13: `sed 's|</zone>|${workerPorts}&|' /usr/lib/firewalld/zones/public.xml >/etc/firewalld/zones/public.xml
      systemctl start firewalld
      until journalctl -u skepd | grep -q 'added the containers. links to a zone'; do sleep 3; done`,
  },
  {
    name: "ufw and firewalld with their defaults, after a reload",
    debian12: `systemctl stop docker.socket docker containerd
      ufw allow 22,2377/tcp && ufw allow 4789/udp
      sed -i s/ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf && ufw reload`,
    debian13: "firewall-cmd --reload",
  },
];

/** Needs a cluster with the service "web" on port 8080, and the container "one" on port 8081 of each host. */
export function checkFirewalls(hosts: () => Hosts): void {
  for (const { name, ...commands } of cases) {
    it(`lets traffic of containers and services pass ${name}`, async () => {
      const { debian12, debian13 } = hosts();
      await Promise.all([debian12.run(commands.debian12), debian13.run(commands.debian13)]);
      await Promise.all([checkTraffic(debian12, debian13), checkTraffic(debian13, debian12)]);
    });
  }
}

/** Checks incoming requests to the host, and outgoing requests of its containers. */
async function checkTraffic(host: Machine, peer: Machine): Promise<void> {
  assert.equal(await fetchFrom(peer, `http://${host.name}:8081/`), "1.27\n", "a container");
  // The request is repeated, because tasks on both hosts answer in turn.
  for (let time = 0; time < 4; time += 1) {
    assert.equal(await fetchFrom(peer, `http://${host.name}:8080/`), "1.27\n", "a service");
  }
  const request = `printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 9 ${peer.ip} 8081`;
  await host.run(`until ${dockerCli} exec one sh -c '${request}' | grep 1.27; do sleep 2; done`);
}
