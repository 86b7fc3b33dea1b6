import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { dockerNote, hasDocker } from "../../support/programs/docker-on-path.ts";
import { until } from "../../support/until.ts";

const outsidePort = 7000;

describe(`a host with a firewall and two network cards${dockerNote}`, function () {
  this.timeout(60_000);
  let network: TestNetwork;
  let node: TestHost;
  let outside: TestHost;
  let inside: TestHost;
  let daemon: TestDaemon;

  before(async function () {
    if (!hasDocker) this.skip();
    network = await createHosts(3);
    [node, outside, inside] = [0, 1, 2].map((at) => must(network.hosts[at], "host")) as [
      TestHost,
      TestHost,
      TestHost,
    ];
    await makeSecondNetwork();
    const server = `require("net").createServer((s) => s.on("error", () => {}).end("outside")).listen(${outsidePort});`;
    outside.spawn(process.execPath, ["-e", server], { stdio: "ignore" }).unref();
    daemon = new TestDaemon(node);
    await daemon.start();
    const tar = join(node.stateDir, "web.tar");
    await writeFile(tar, await buildTestImage(webImage("1")));
    await run("load", "-i", tar);
    await run("run", "-d", "--name", "web", "-p", "8080:80", "skep-web:1");
    await run("swarm", "init", "--advertise-addr", node.ip);
    await run("service", "create", "-d", "--name", "site", "-p", "8081:80", "skep-web:1");
  });

  after(async () => {
    await network?.destroy();
  });

  /** Connects the node's second network card with the internal host, whose gateway is the node. */
  async function makeSecondNetwork(): Promise<void> {
    const link = `link add eth1 netns ${node.name} type veth peer name eth1 netns ${inside.name}`;
    assert.equal((await tryCommand("ip", link.split(" "))).exitCode, 0);
    for (const [host, address] of [
      [node, "10.78.0.1/24"],
      [inside, "10.78.0.2/24"],
    ] as const) {
      await host.exec(["ip", "addr", "add", address, "dev", "eth1"]);
      await host.exec(["ip", "link", "set", "eth1", "up"]);
    }
    await inside.exec(["ip", "link", "set", "eth0", "down"]);
    await inside.exec(["ip", "route", "add", "default", "via", "10.78.0.1"]);
    await outside.exec(["ip", "route", "add", "10.78.0.0/24", "via", node.ip]);
  }

  async function run(...args: string[]): Promise<string> {
    const result = await daemon.docker(...args);
    assert.equal(result.exitCode, 0, `docker ${args.join(" ")}: ${result.stderr}`);
    return result.stdout;
  }

  async function connects(host: TestHost, address: string, port: number): Promise<boolean> {
    const args = [`--net=/run/netns/${host.name}`, "busybox", "nc", "-w", "1", address, `${port}`];
    return (await tryCommand("nsenter", args)).exitCode === 0;
  }

  /** Whether the node's traffic passes: outgoing connections of containers and both kinds of published ports. */
  async function passing(): Promise<string[]> {
    const out = await daemon.docker("exec", "web", "nc", "-w", "1", outside.ip, `${outsidePort}`);
    return [
      ...(out.stdout === "outside" ? ["out"] : []),
      ...((await connects(outside, node.ip, 8080)) ? ["container"] : []),
      ...((await connects(outside, node.ip, 8081)) ? ["service"] : []),
    ];
  }

  const all = ["out", "container", "service"];
  const allPass = (what: string): Promise<unknown> =>
    until(what, 20_000, async () => (await passing()).length === all.length);

  const ufw = `*filter
:ufw-before-forward - [0:0]
:ufw-after-logging-forward - [0:0]
-A ufw-before-forward -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A ufw-after-logging-forward -m limit --limit 3/min -j LOG
-A FORWARD -j ufw-before-forward
-A FORWARD -j ufw-after-logging-forward
:FORWARD DROP [0:0]
COMMIT
`;
  const firewalld = `table inet firewalld {
    chain filter_FORWARD {
      type filter hook forward priority filter + 10; policy accept;
      ct state { established, related } accept
      ct status dnat accept
      jump filter_FORWARD_ZONES
      reject with icmpx admin-prohibited
    }
    chain filter_FORWARD_ZONES {
      goto filter_FWD_public
    }
    chain filter_FWD_public {
      reject with icmpx admin-prohibited
    }
  }
`;
  const firewalls: { name: string; command: string[]; input?: string }[] = [
    { name: "iptables -P FORWARD DROP", command: ["iptables", "-P", "FORWARD", "DROP"] },
    {
      name: "the same in iptables-legacy",
      command: ["iptables-legacy", "-P", "FORWARD", "DROP"],
    },
    { name: "what ufw enable makes", command: ["iptables-restore", "-n"], input: ufw },
    { name: "what firewalld makes", command: ["nft", "-f", "-"], input: firewalld },
  ];
  for (const { name, command, input } of firewalls) {
    it(`lets containers out and published ports in after nft flush ruleset and ${name}`, async () => {
      await node.exec(["nft", "flush", "ruleset"]);
      await node.exec(command, input);
      await allPass("traffic of containers");
    });
  }

  it("reports closed ports that the cluster needs, with commands that open them", async () => {
    await node.exec(["nft", "flush", "ruleset"]);
    const report = async (): Promise<HostReportJson> =>
      (await daemon.api("GET", "/system/doctor")).body as HostReportJson;
    assert.deepEqual((await report()).Problems, []);
    await node.exec(["iptables", "-P", "INPUT", "DROP"]);
    const warned = async (): Promise<string> => (await daemon.docker("info")).stderr;
    const ports = /iptables refuses 2377\/tcp.*iptables refuses 51820\/udp/s;
    await until("warnings of docker info", 10_000, async () => ports.test(await warned()));
    const { exitCode, stdout } = await daemon.skep("system", "doctor");
    assert.equal(exitCode, 1);
    assert.match(stdout, ports);
    for (const { Remedy } of (await report()).Problems) await node.exec(["sh", "-c", Remedy]);
    assert.deepEqual((await report()).Problems, []);
    assert.equal((await daemon.skep("system", "doctor")).exitCode, 0);
  });

  it("does not route between its networks unless another program enables that", async () => {
    await node.exec(["nft", "flush", "ruleset"]);
    await node.exec(["iptables-legacy", "-P", "FORWARD", "ACCEPT"]);
    await allPass("traffic of containers");
    // The flush has also deleted the table that prevents routing, which comes back after the others.
    await until(
      "no router",
      20_000,
      async () => !(await connects(inside, outside.ip, outsidePort)),
    );
    await node.exec(["sysctl", "-qw", "net.ipv4.ip_forward=1"]);
    await until("a router", 20_000, () => connects(inside, outside.ip, outsidePort));
    await allPass("traffic of containers on a router");
  });
});
