import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheNode } from "../support/cluster/ssh-hosts.ts";
import { laptopLink } from "../support/machines/machine-process.ts";
import type { MachineNetwork } from "../support/machines/machines.ts";
import type { Hosts } from "./hosts.ts";
import { runOnLaptop, slowMs } from "./laptop.ts";

const add = "skep node add ssh://root@10.0.0.1 ssh://admin@10.0.0.2";
const cookie = "visitor=a-secret-cookie";
const compose = `services:
  web:
    image: nginx:1.27
    stop_signal: SIGKILL
    routes: [first.test:80]
    deploy: { placement: { constraints: [node.role==worker] } }`;

/** Installs Skep, and leaves a cluster whose manager is the first host. Both hosts then have the images of the payload. */
export function checkNodeAdd(hosts: () => Hosts, network: () => MachineNetwork): void {
  const onLaptop = (script: string) => runOnLaptop(network(), script, cache);
  const onBoth = (script: string) =>
    Promise.all(network().machines.map((machine) => machine.run(script)));
  let cache: object;

  before(async () => {
    cache = await cacheNode();
  });

  it("installs Skep and makes a swarm by node add", async function () {
    this.timeout(slowMs);
    const output = await onLaptop(add);
    assert.match(output, /host1 is ready as a manager\n.*host2 is ready as a worker\n/);
    await onBoth('for image in /media/payload/*.tar; do skep image load -i "$image"; done');
  });

  it("deploys a site with HTTPS, of which nothing is readable between the hosts", async function () {
    this.timeout(slowMs);
    const { laptopNamespace, laptopHome } = network();
    writeFileSync(join(laptopHome, "compose.yaml"), compose);
    const file = join(laptopHome, "capture");
    const record = `exec tcpdump -i ${laptopLink} --immediate-mode -U -w - host 10.0.0.1 and host 10.0.0.2 >${file}`;
    const enter = ["--pdeathsig", "KILL", "nsenter", `--net=${laptopNamespace}`];
    const tcpdump = spawn("setpriv", [...enter, "sh", "-c", record]);
    try {
      await once(tcpdump.stderr, "data");
      assert.match(await onLaptop("skep deploy -p first --resolve-image never"), /is serving/);
      // Only the second host has a task, so the first one passes the request on.
      const page = await onLaptop(`skep swarm site-ca >sites.pem
        curl -s --fail --retry 60 --retry-delay 2 --retry-all-errors --max-time 20 --cacert sites.pem \\
          --cookie ${cookie} --connect-to ::10.0.0.1: https://first.test/`);
      assert.equal(page, "1.27\n");
      await onLaptop("tcpdump -n -r - udp port 51820 <capture | grep -q UDP");
    } finally {
      tcpdump.kill("SIGKILL");
    }
    const capture = readFileSync(file, "latin1");
    for (const text of [cookie, "HTTP/1", "first.test"]) assert.ok(!capture.includes(text), text);
  });

  // The fast path, the isolation rules and the firewalls of the later checks are about VXLAN on the hosts' own network.
  it("makes another swarm of the same hosts, without encryption", async function () {
    this.timeout(slowMs);
    await onBoth("skep swarm leave --force");
    await onLaptop("skep context rm --force host1");
    assert.doesNotMatch(await onLaptop(`${add} --no-encrypted`), /installing/);
    const nodes = await hosts().debian12.run("skep node ls --format '{{.Hostname}} {{.Status}}'");
    assert.equal(nodes, "host1 Ready\nhost2 Ready\n");
  });
}
