import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import type { NetworkCheckJson } from "../../../src/api/wire/network-check.ts";
import type { SwarmJson } from "../../../src/api/wire/swarm.ts";
import { must } from "../../../src/base/assert.ts";
import { macOf } from "../../../src/base/ip.ts";
import {
  failed,
  getJson,
  httpGet,
  joinSwarm,
  pidsOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { capture, inside, sendVxlan, vniOf } from "../../support/fakes/wire.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  createOverlay,
  type NetworkTask,
  networkTasks,
} from "../../support/networks/network-services.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
/** The worker's data path address, which only test hosts have a route to. It is reserved for examples. */
const publicIp = "203.0.113.2";
const closePort =
  "table ip cloud { chain c { type filter hook input priority 0; udp dport 51820 drop; udp sport 51820 drop; }; }";

const composeFile = (options: string, version: number) => `
services:
  web:
    image: skep-web:1
    healthcheck: { disable: true }
    networks: [back]
    ports: ["8080:80"]
    deploy: { mode: global, labels: { version: "${version}", skep.routes: "shop.test:80" } }
networks:
  back: { driver_opts: { ${options} } }
`;

describe("the traffic between nodes", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let spare: TestDaemon;
  let here: NetworkTask;
  let there: NetworkTask;
  let nextPort = 7000;

  const deploy = (command: string[], options: string, version = 1) => {
    const file = join(manager.host.stateDir, "compose.yml");
    writeFileSync(file, composeFile(options, version));
    return manager.skep(...command, file);
  };
  const release = async (options: string, version = 1) => {
    const { exitCode, stdout, stderr } = await deploy(
      ["deploy", "-p", "shop", "-f"],
      options,
      version,
    );
    assert.equal(exitCode, 0, stdout + stderr);
    return stdout + stderr;
  };
  const encrypted = async (by = manager) =>
    (await getJson<NetworkJson[]>(by, "/networks"))
      .flatMap(({ Name, Options }) => (Options?.["encrypted"] === undefined ? [] : Name))
      .sort((a, b) => a.localeCompare(b));
  const problems = async (by = manager) => JSON.stringify(await getJson(by, "/swarm/problems"));
  const findings = async (daemon: TestDaemon) =>
    JSON.stringify((await getJson<HostReportJson>(daemon, "/system/doctor")).Problems);
  const carries = (network: string, mtu: number) =>
    until(`packets of ${mtu} bytes on ${network}`, waitMs, async () => {
      const ping = `busybox ping -c 1 -W 1 -s ${mtu - 28} ${there.addresses[network]}`;
      const links = await Promise.all(
        [here, there].map((task) =>
          inside(
            task,
            `ip -o addr | grep ' ${task.addresses[network]}/' | cut -d' ' -f2 | xargs ip link show`,
          ),
        ),
      );
      return (
        links.every((link) => link.includes(`mtu ${mtu} `)) &&
        inside(here, ping).catch(() => undefined)
      );
    });

  /** Whether the worker's task gets a packet from the host outside the swarm. A request of the other task follows it. */
  async function admitsStranger(): Promise<boolean> {
    const port = nextPort++;
    const rules = `udp dport ${port} counter;`;
    await inside(
      there,
      `nft 'table ip seen { chain c { type filter hook input priority 0; ${rules} }; }'`,
    );
    const vni = await vniOf(manager, "shop_back");
    const to = { host: worker.host, vni, address: there.addresses["shop_back"] ?? "" };
    await sendVxlan(spare.host, { ...to, port });
    await httpGet(here.pid, `http://${to.address}/`);
    return (await inside(there, "nft list table ip seen")).includes(`${port} counter packets 1`);
  }

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 0,
      spares: 2,
      images: [webImage("1")],
      isPlain: true,
    });
    manager = cluster.first;
    [worker, spare] = [must(cluster.spares[0], "a host"), must(cluster.spares[1], "another")];
    await cluster.heartbeatEvery("60s");
    await worker.host.exec(`ip addr add ${publicIp}/32 dev eth0`.split(" "));
    await manager.host.exec(`ip route add ${publicIp} via ${worker.host.ip}`.split(" "));
    const token = (await skep(manager, "swarm", "join-token", "-q", "worker")).trim();
    const addresses = ["--advertise-addr", worker.host.ip, "--data-path-addr", publicIp];
    await skep(worker, "swarm", "join", "--token", token, ...addresses, manager.host.ip);
    await release("");
    const tasks = await networkTasks(cluster, "shop_web", 2, [manager, worker]);
    [here, there] = [must(tasks[0], "a task"), must(tasks[1], "a second task")];
    await carries("shop_back", 1450);
  });

  after(() => cluster?.destroy());

  it("is no problem on public addresses in the clear, if that was chosen", async () => {
    assert.doesNotMatch((await problems()) + (await findings(worker)), /encrypt/);
  });

  it("comes only from nodes in a new swarm, also while a daemon restarts", async () => {
    const { Spec, DataPathFrom } = await getJson<SwarmJson>(manager, "/swarm");
    assert.deepEqual([Spec.Labels, DataPathFrom], [{ "skep.encrypted": "false" }, ["nodes"]]);
    assert.equal(await admitsStranger(), false);
    await worker.stop("SIGKILL");
    assert.equal(await admitsStranger(), false);
    manager.signal("SIGSTOP");
    await worker.start();
    await worker.host.exec([
      "sh",
      "-c",
      "nft delete table ip $(nft list tables ip | grep -o 'skep.*_wall')",
    ]);
    await until("the rule without a manager", waitMs, async () =>
      (await worker.host.exec(["nft", "list ruleset ip"])).includes("@th,96,24"),
    ).finally(() => manager.signal("SIGCONT"));
    assert.equal(await admitsStranger(), false);
  });

  it("leaves other programs' VXLAN at the same port alone", async () => {
    const address = "10.99.0.1";
    await worker.host.exec([
      "sh",
      "-ec",
      `
      ip link add other address ${macOf(address)} up type vxlan id 4097 dstport 4789
      ip addr add ${address}/24 dev other`,
    ]);
    await sendVxlan(spare.host, { host: worker.host, vni: "4097", address, port: 9 });
    const [link] = JSON.parse(await worker.host.exec("ip -j -s link show other".split(" ")));
    assert.ok(link.stats64.rx.packets > 0);
    await worker.host.exec("ip link del other".split(" "));
  });

  it("comes from whom --data-path-from names", async () => {
    for (const [senders, admits] of [
      ["any", true],
      ["nodes", false],
      [`nodes,fd00::/8,${spare.host.ip},${spare.host.ip}/31`, true],
      ["nodes", false],
    ] as const) {
      await skep(manager, "swarm", "update", "--data-path-from", senders);
      await until(senders, waitMs, async () => (await admitsStranger()) === admits);
    }
  });

  it("comes from a node that masquerades its packets", async () => {
    const rule = `udp dport 4789 snat to ${worker.host.ip}`;
    await worker.host.exec([
      "nft",
      `table ip outward { chain c { type nat hook postrouting priority 100; ${rule}; }; }`,
    ]);
    await until("tracked VXLAN", waitMs, async () => {
      await httpGet(here.pid, `http://${there.addresses["shop_back"]}/`);
      return (await worker.host.exec(["conntrack", "-L", "--src-nat"])).includes("dport=4789");
    });
    await worker.host.exec(["nft", "delete table ip outward"]);
  });

  it("stays as it is if WireGuard's port is closed, and the deploy fails", async () => {
    await worker.host.exec(["nft", closePort]);
    const reason = /cannot be encrypted yet: no UDP passes between .*203\.0\.113\.2:51820/;
    const deployed = await deploy(["deploy", "-p", "shop", "-f"], 'encrypted: ""');
    assert.match(failed("deploy", deployed), reason);
    assert.match(failed("update", await manager.skep("swarm", "update", "--encrypted")), reason);
    assert.deepEqual(await encrypted(), []);
    await worker.host.exec(["nft", "delete table ip cloud"]);
  });

  it("is encrypted when a deployed file asks for it, and no rollback ends that", async () => {
    assert.match(await release('encrypted: ""', 2), /~ network shop_back gets encrypted/);
    await carries("shop_back", 1370);
    const back = await manager.skep("stack", "rollback", "shop");
    assert.match(back.stderr, /network shop_back stays encrypted/);
    assert.deepEqual(await encrypted(), ["shop_back"]);
    await skep(manager, "network", "update", "--no-encrypted", "shop_back");
    await carries("shop_back", 1450);
  });

  it("is switched over under running tasks and their open connections", async () => {
    await createOverlay(cluster, "own", { encrypted: "" });
    const pids = pidsOf([here, there]);
    const address = there.addresses["shop_back"];
    const sent = inside(there, "yes | timeout 100 busybox nc -l -p 9000; true");
    const stop = join(manager.host.stateDir, "stop");
    // The reader is slow until the switch is done. Then it needs more than all buffers hold.
    const reader = `until exec 3</dev/tcp/${address}/9000; do sleep 0.1; done
      until [ -e ${stop} ]; do head -c 16384 <&3 >/dev/null; sleep 0.05; done
      timeout 60 head -c 20000000 <&3 | wc -c`;
    const read = inside(here, `bash -c '${reader}'`);
    await skep(manager, "swarm", "update", "--encrypted");
    await Promise.all([carries("shop_back", 1370), carries("ingress", 1370)]);
    writeFileSync(stop, "");
    assert.equal((await read).trim(), "20000000");
    await sent;
    assert.deepEqual(pidsOf(await cluster.containersOf("shop_web", [manager, worker])), pids);
    await createOverlay(cluster, "later");
    assert.deepEqual(await encrypted(), ["ingress", "later", "own", "shop_back"]);
    assert.doesNotMatch((await problems()) + (await findings(worker)), /encrypt/);
  });

  it("then shows nothing of routes, ports, images, volumes, secrets or logs in a capture", async () => {
    const end = await capture(worker.host, `not host ${spare.host.ip}`);
    const visitor = new SiteClient(spare.host, manager);
    const hosts = { routed: new Set<string>(), published: new Set<string>() };
    await until("answers of both tasks", waitMs, async () => {
      const headers = { cookie: "private-cookie" };
      hosts.routed.add((await visitor.until("https://shop.test/host", 200, { headers })).body);
      hosts.published.add(
        await httpGet(spare.host, `http://${manager.host.ip}:8080/host?private-query`),
      );
      return hosts.routed.size === 2 && hosts.published.size === 2;
    });
    const script =
      "echo private-row >>/data/rows; echo private-log $(wc -l </data/rows); exec sleep 600";
    const image = await buildTestImage({
      tag: "private-image:1",
      cmd: ["/bin/sh", "/run.sh"],
      files: { "run.sh": script },
    });
    await manager.api("POST", "/images/load?quiet=1", image, waitMs);
    await manager.api("POST", "/secrets/create", { Name: "key", Data: btoa("private-secret") });
    const flags = ["--mount=source=rows,target=/data", "--secret=key", "--stop-grace-period=1ms"];
    await skep(
      manager,
      "service",
      "create",
      "-d",
      "--name=db",
      "--constraint=node.role==worker",
      ...flags,
      "private-image:1",
    );
    const logged = (text: string) =>
      until(
        text,
        waitMs,
        async () => (await manager.skep("service", "logs", "db")).stdout.includes(text),
        1000,
      );
    await logged("private-log 1");
    await skep(
      manager,
      "service",
      "update",
      "-d",
      "--force",
      "--constraint-rm=node.role==worker",
      "db",
    );
    await logged("private-log 2");
    await skep(manager, "volume", "move", "rows", "h1");
    await logged("private-log 3");
    await httpGet(manager.host, `http://${worker.host.ip}:8080/?seen-on-the-way-in`);
    const packets = await end("seen-on-the-way-in");
    for (const word of ["private-", "shop", "BusyBox", ...hosts.routed])
      assert.ok(!packets.includes(word), word);
  });

  it("refuses a node that cannot encrypt", async () => {
    await spare.host.exec("ip link add holder up type vxlan id 1 dstport 51820".split(" "));
    const reason = /need WireGuard, but on this host port 51820\/udp is held .*--wireguard-port/;
    await assert.rejects(joinSwarm(spare, "worker", manager), reason);
    await assert.rejects(
      skep(spare, "swarm", "init", "--encrypted", "--advertise-addr", spare.host.ip),
      reason,
    );
    await spare.host.exec("ip link del holder".split(" "));
  });

  it("goes back to the clear, except where a network has asked for encryption itself", async () => {
    const deployed = await deploy(["stack", "deploy", "-d", "shop", "-c"], 'encrypted: ""');
    assert.equal(deployed.exitCode, 0, deployed.stderr);
    await skep(manager, "swarm", "update", "--encrypted=false");
    assert.deepEqual(await encrypted(), ["own", "shop_back"]);
    await httpGet(spare.host, `http://${manager.host.ip}:8080/`);
  });

  it("shows a port that is closed after the join, before any service needs it", async () => {
    await skep(worker, "swarm", "leave");
    await skep(spare, "swarm", "init", "--encrypted", "--advertise-addr", spare.host.ip);
    await joinSwarm(worker, "worker", spare);
    await worker.host.exec(["nft", closePort]);
    assert.deepEqual(await encrypted(spare), ["ingress"]);
    await until("the problem", waitMs, async () =>
      /carry nothing between node h. and h. \(51820\/udp\)/.test(await problems(spare)),
    );
    await worker.host.exec(["nft", "delete table ip cloud"]);
    await until("a check without problems", waitMs, async () => {
      const { Paths, Problems } = (await spare.api("POST", "/networks/check"))
        .body as NetworkCheckJson;
      assert.deepEqual(
        Paths.map(({ Network }) => Network),
        ["", "ingress"],
      );
      return Problems.length === 0;
    });
  });
});
