import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { dockerCli } from "./hosts.ts";

const [clients, peers] = [6, 200];

/**
 * Needs a manager. An emulated machine cannot start 200 tasks, so one task answers at the addresses of all peers.
 * NET_ADMIN allows it that, as it does a router.
 */
export function checkNeighbours(manager: () => Pick<Machine, "run">): void {
  it(`lets ${clients} tasks talk to ${peers} addresses each, which a stock neighbour table cannot hold`, async () => {
    const host = manager();
    const tasks = `${dockerCli} ps -q --filter label=com.docker.swarm.service.name=crowd`;
    await host.run(`set -e
      ${dockerCli} network create -d overlay --subnet 10.93.0.0/23 crowd
      ${dockerCli} service create -d --no-resolve-image --name crowd --network crowd --replicas ${clients + 1} \\
        --constraint node.id==$(${dockerCli} info -f '{{.Swarm.NodeID}}') --endpoint-mode dnsrr --stop-signal KILL \\
        --cap-add NET_ADMIN --no-healthcheck --entrypoint sh nginx:1.27 -c 'mkdir /crowd; cd /crowd; echo here >index.html; exec httpd -f'
      until [ $(${tasks} | wc -l) = ${clients + 1} ]; do sleep 3; done`);
    try {
      const pids = await host.run(`${dockerCli} inspect -f '{{.State.Pid}}' $(${tasks})`);
      const [server, ...others] = pids
        .trim()
        .split("\n")
        .map((pid) => `nsenter -n -t ${pid}`);
      await host.run(`set -e
        seq -f 'address add 10.93.1.%g/32 dev lo' ${peers} | ${server} ip -batch -
        until ${server} curl -sf http://10.93.1.1/; do sleep 1; done`);
      for (const client of others) {
        const answers = await host.run(
          `${client} curl -sS --fail-early -m 20 'http://10.93.1.[1-${peers}]/'`,
        );
        assert.equal(answers, "here\n".repeat(peers));
      }
      // On a slow machine the first entries have expired by now. A datagram to each peer brings them back at once.
      const greet = `bash -c 'for n in {1..${peers}}; do echo >/dev/udp/10.93.1.$n/9; done'`;
      const inAll = (command: string) => others.map((client) => `${client} ${command}`).join("\n");
      const entries = await host.run(
        `${inAll(greet)}\n${inAll("ip neighbour show to 10.93.1.0/24")}`,
      );
      assert.equal(entries.match(/lladdr/g)?.length, clients * peers);
    } finally {
      await host.run(`${dockerCli} service rm crowd
        until ${dockerCli} network rm crowd; do sleep 3; done`);
    }
  });
}
