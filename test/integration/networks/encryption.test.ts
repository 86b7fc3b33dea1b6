import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { macOf } from "../../../src/base/ip.ts";
import { parseDump } from "../../../src/overlay/tunnel/plan-tunnel.ts";
import {
  getJson,
  httpGet,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { inside, sendVxlan, vniOf } from "../../support/fakes/wire.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  createGlobalWeb,
  createOverlay,
  type NetworkTask,
  networkTasks,
} from "../../support/networks/network-services.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;

describe("encrypted networks", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let client: NetworkTask;
  let server: NetworkTask;
  let worker: TestDaemon;
  let hasKernelModule: boolean;

  const wireFile = (): string => join(cluster.first.host.stateDir, "wire.pcap");
  const ask = (network: string): Promise<string> =>
    httpGet(client.pid, `http://${server.addresses[network]}/?words-on-${network}`);
  const answers = (network: string): Promise<string> =>
    until(`an answer on ${network}`, waitMs, () => ask(network).catch(() => undefined));

  before(async () => {
    const trial = await tryCommand("unshare", "-n ip link add wg0 type wireguard".split(" "));
    hasKernelModule = trial.exitCode === 0;
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [webImage("1")],
      isPlain: true,
    });
    worker = must(cluster.workers[0], "the worker");
    // Everything but the traffic with the manager is recorded until the hosts are destroyed.
    const record = `exec tcpdump -i eth0 --immediate-mode -U -w - not tcp port 2377 >${wireFile()}`;
    const tcpdump = cluster.first.host.spawn("sh", ["-c", record]);
    await once(must(tcpdump.stderr ?? undefined, "tcpdump's messages"), "data");
    await cluster.heartbeatEvery("60s");
    await createOverlay(cluster, "plain");
    await createOverlay(cluster, "secure", { encrypted: "" });
    await createGlobalWeb(cluster, "web", ["plain", "secure"]);
    const tasks = await networkTasks(cluster, "web");
    [client, server] = [must(tasks[0], "a task"), must(tasks[1], "a second task")];
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("carry traffic as soon as their tasks run", async () => {
    await inside(client, `busybox ping -c 1 -W 2 ${server.addresses["secure"]}`);
  });

  it("carry requests and packets of the full size between nodes", async () => {
    assert.equal(await answers("secure"), "1\n");
    assert.match(await inside(client, "ip link show eth1"), /mtu 1370 /);
    await inside(client, `busybox ping -c 1 -W 20 -s 1342 ${server.addresses["secure"]}`);
    const fragments = `tcpdump -n -r - 'ip[6:2] & 0x3fff != 0' <${wireFile()}`;
    assert.equal((await tryCommand("sh", ["-c", fragments])).stdout, "");
  });

  it("merge the TCP segments that WireGuard delivers one at a time", async () => {
    const { Id } = await getJson<NetworkJson>(cluster.first, "/networks/secure");
    const read = "mount -t sysfs sysfs /sys; cat /sys/class/net/vxlan0/gro_flush_timeout";
    const namespace = `--net=${join(worker.host.stateDir, "x/netns", `net-${Id}`)}`;
    const { stdout } = await runCommand("nsenter", [namespace, "unshare", "-m", "sh", "-c", read]);
    assert.equal(stdout, "100000\n");
  });

  it("run beside plain networks, whose VXLAN is tracked only while a firewall needs it", async () => {
    const { host } = worker;
    const isUntracked = async (): Promise<boolean> => {
      await host.exec(["conntrack", "-F"]);
      await answers("plain");
      return !(await host.exec(["conntrack", "-L"])).includes("dport=4789");
    };
    await until("VXLAN without tracking", waitMs, isUntracked);
    const rules = "udp dport 4789 ct state new accept; udp dport 4789 drop;";
    await host.exec([
      "nft",
      `table ip wall { chain c { type filter hook input priority 0; ${rules} }; }`,
    ]);
    assert.equal(await isUntracked(), false);
    await host.exec(["nft", "delete table ip wall"]);
  });

  it("ignore plain VXLAN, which other networks accept", async () => {
    await inside(
      server,
      "nft 'table ip seen { chain c { type filter hook input priority 0; udp dport 7001 counter; udp dport 7002 counter; }; }'",
    );
    for (const [network, port] of Object.entries({ secure: 7001, plain: 7002 })) {
      const [vni, address = ""] = [await vniOf(cluster.first, network), server.addresses[network]];
      await sendVxlan(cluster.first.host, { host: worker.host, vni, address, port });
    }
    const seen = (): Promise<string> => inside(server, "nft list table ip seen");
    await until("the packet on the plain network", waitMs, async () =>
      /7002 counter packets 1/.test(await seen()),
    );
    assert.match(await seen(), /7001 counter packets 0/);
  });

  it("answer every request while their keys are renewed", async () => {
    const before = await presharedKeyOf(worker);
    await Promise.all([
      skep(cluster.first, "swarm", "ca", "--rotate", "--detach"),
      until("a new key on both nodes", waitMs, async () => {
        await ask("secure");
        const [first, second] = await Promise.all([cluster.first, worker].map(presharedKeyOf));
        return first !== before && first === second;
      }),
    ]);
    await ask("secure");
  });

  it("leave no key on a worker's disk or in its log", async () => {
    const keys = ["-e", (await deviceOf(worker)).privateKey, "-e", await presharedKeyOf(worker)];
    const swarm = join(worker.host.stateDir, "d/swarm");
    assert.ok(readdirSync(swarm, { recursive: true }).some((name) => name.includes("tasks")));
    const found = await tryCommand("grep", ["-rlF", ...keys, swarm, worker.logFile]);
    assert.equal(found.exitCode, 1, found.stdout + found.stderr);
  });

  it("work while the daemon is down, and the next one adopts the device", async () => {
    const links = await inTunnel(worker, "ip -o link");
    await worker.stop("SIGKILL");
    await ask("secure");
    await worker.start();
    await createGlobalWeb(cluster, "later", ["secure"]);
    await networkTasks(cluster, "later");
    assert.equal(await inTunnel(worker, "ip -o link"), links);
    await ask("secure");
  });

  it("come back after the device was lost", async () => {
    await inTunnel(worker, `ip link del ${linkOf(worker)}`);
    await answers("secure");
  });

  // Effect of dockerd: wireguard-port
  it("follow a node to another port, and name it when a firewall closes it", async () => {
    await worker.stop();
    worker = new TestDaemon(worker.host, "skepd", ["--wireguard-port", "51999"]);
    await worker.start();
    await until(
      "the new port",
      waitMs,
      async () => (await deviceOf(worker).catch(() => undefined))?.port === 51_999,
    );
    await answers("secure");
    await worker.host.exec([
      "nft",
      "table ip wall { chain in { type filter hook input priority 0; udp dport 51999 drop; }; }",
    ]);
    const { Problems } = await getJson<HostReportJson>(worker, "/system/doctor");
    assert.match(
      JSON.stringify(Problems),
      /refuses 51999\/udp, which carries encrypted networks.*udp dport 51999 accept/,
    );
  });

  it("leave nothing behind after their last task", async () => {
    for (const name of ["web", "later"]) await cluster.first.api("DELETE", `/services/${name}`);
    await Promise.all([cluster.first, worker].map(tunnelIsGone));
  });

  it("have sent nothing in the clear in all that time, unlike a plain network", async () => {
    await createGlobalWeb(cluster, "open", ["plain"]);
    const tasks = await networkTasks(cluster, "open");
    const secureMacs = [client, server].map(({ addresses }) => macBytes(addresses["secure"] ?? ""));
    [client, server] = [must(tasks[0], "a task"), must(tasks[1], "a second task")];
    await answers("plain");
    await until("the plain request on the wire", waitMs, () =>
      readFileSync(wireFile()).includes("words-on-plain"),
    );
    const frames = [Buffer.concat(secureMacs), Buffer.concat(secureMacs.toReversed())];
    for (const trace of ["words-on-secure", ...frames])
      assert.ok(!readFileSync(wireFile()).includes(trace));
  });

  it("refuse tasks on a node whose port is taken, or that has neither WireGuard nor tun", async () => {
    const { host } = worker;
    const hideTun = ["-m", "sh", "-c", 'mount -t tmpfs none /dev/net && exec "$0" "$@"'];
    const spawn: TestHost["spawn"] = (file, args, options) =>
      host.spawn("unshare", [...hideTun, file, ...args], options);
    await worker.stop();
    worker = new TestDaemon({ ...host, spawn });
    await worker.start();
    await cluster.first.host.exec("ip link add holder up type vxlan id 1 dstport 51820".split(" "));
    await createGlobalWeb(cluster, "refused", ["secure"]);
    const reasons = [
      /network secure is encrypted, .*port 51820\/udp is held .*--wireguard-port/,
      ...(hasKernelModule ? [] : [/network secure is encrypted, .*\/dev\/net\/tun .*modprobe/]),
    ];
    await until("the reasons", waitMs, async () => {
      const tasks = await tasksOf(cluster.first, "refused");
      return reasons.every((reason) => tasks.some(({ Status }) => reason.test(Status.Err ?? "")));
    });
    await cluster.first.api("DELETE", "/services/refused");
    await Promise.all([cluster.first, worker].map(tunnelIsGone));
    await ask("plain");
  });
});

function inTunnel({ host }: TestDaemon, command: string): Promise<string> {
  return host.exec(["nsenter", `--net=${host.stateDir}/x/tunnel`, ...command.split(" ")]);
}

function linkOf({ host }: TestDaemon): string {
  return `sk${readFileSync(join(host.stateDir, "x/instance"), "utf8").trim()}wg`;
}

async function deviceOf(daemon: TestDaemon): Promise<ReturnType<typeof parseDump>> {
  return parseDump(await inTunnel(daemon, `wg show ${linkOf(daemon)} dump`));
}

async function presharedKeyOf(daemon: TestDaemon): Promise<string> {
  const [peer] = (await deviceOf(daemon)).peers.values();
  return must(peer, "a peer").presharedKey;
}

async function tunnelIsGone(daemon: TestDaemon): Promise<void> {
  await until("the end of the tunnel", waitMs, async () => {
    if (existsSync(join(daemon.host.stateDir, "x/tunnel"))) return false;
    const left = await daemon.host.exec(["sh", "-c", "ss -Hlunp; ip -o link"]);
    return !left.includes("wireguard") && !left.includes(linkOf(daemon));
  });
}

function macBytes(address: string): Buffer {
  return Buffer.from(macOf(address).replaceAll(":", ""), "hex");
}
