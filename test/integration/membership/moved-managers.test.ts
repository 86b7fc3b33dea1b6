import assert from "node:assert/strict";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import { must } from "../../../src/base/assert.ts";
import { MovingHosts } from "../../support/cluster/moving-hosts.ts";
import {
  failed,
  getJson,
  nodesOf,
  pidsOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = {
  tag: "web:1",
  cmd: ["sh", "-c", "hostname >/www/index.html; exec httpd -f -h /www"],
};

describe("a swarm whose daemons restart with other addresses", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let hosts: MovingHosts;
  let [m1, m2, m3, worker, stranger] = [] as unknown as readonly [
    TestDaemon,
    TestDaemon,
    TestDaemon,
    TestDaemon,
    TestDaemon,
  ];

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, workers: 1, spares: 1, images: [image] });
    hosts = new MovingHosts(cluster.daemons);
    const at = (index: number) => must(cluster.daemons[index], "a daemon");
    [m1, m2, m3, worker, stranger] = [at(0), at(1), at(2), at(3), at(4)];
    await cluster.heartbeatEvery("30s");
    const create = "service create -d --no-resolve-image --name web --mode global -p 8080:80";
    await skep(m1, ...create.split(" "), "--hostname", "{{.Node.Hostname}}", image.tag);
    await cluster.converged("web", 4);
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("heals if one of three managers has moved, and keeps its tasks", async () => {
    const before = pidsOf(await cluster.containersOf("web"));
    await restartWith([[m1]]);
    await untilHealed();
    assert.deepEqual(pidsOf(await cluster.containersOf("web")), before);
  });

  it("heals if two of three managers have moved", async () => {
    await restartWith([[m2], [m3]]);
    await untilHealed();
  });

  it("heals through a worker if all managers have moved", async () => {
    await restartWith([[m1], [m2], [m3]]);
    await untilHealed();
  });

  it("heals if each host has the address of another", async () => {
    const ipOf = (daemon: TestDaemon) => hosts.ipOf(daemon);
    await restartWith([
      [m1, ipOf(m2)],
      [m2, ipOf(m3)],
      [m3, ipOf(worker)],
      [worker, ipOf(m1)],
    ]);
    await untilHealed();
  });

  it("heals an encrypted network whose WireGuard devices have outlived the daemons", async () => {
    await skep(m1, "network", "create", "--driver", "overlay", "--opt", "encrypted", "secure");
    const create = "service create -d --no-resolve-image --name secure --mode global";
    await skep(m1, ...create.split(" "), "--network", "secure", image.tag);
    await cluster.converged("secure", 4);
    const untilConnected = () =>
      until("all paths of the network", 120_000, async () => {
        return (await m1.skep("network", "check", "secure")).exitCode === 0;
      });
    await untilConnected();
    await restartWith([
      [m1, hosts.ipOf(m2)],
      [m2, hosts.ipOf(m1)],
    ]);
    await untilHealed();
    await untilConnected();
    await skep(m1, "service", "rm", "secure");
  });

  it("ignores another swarm at a known address, and heals by the command that status names", async () => {
    const former = hosts.ipOf(m1);
    await Promise.all(cluster.members.map((daemon) => daemon.stop("SIGKILL")));
    for (const daemon of cluster.members) await hosts.move(daemon);
    await hosts.move(stranger, former);
    await skep(stranger, "swarm", "init");
    await Promise.all(cluster.members.map((daemon) => daemon.start()));

    const advice = await until("the advice", 30_000, async () => {
      const { stdout } = await m1.skep("status");
      return /has changed from (\S+) to .*"skep (swarm reconnect \S+)"/s.exec(stdout) ?? undefined;
    });
    assert.equal(advice[1], former);
    const { Problems } = await getJson<HostReportJson>(worker, "/system/doctor");
    assert.ok(Problems.some(({ Remedy }) => Remedy.includes("swarm reconnect")));

    const refused = failed("reconnect", await m2.skep("swarm", "reconnect", former));
    assert.match(refused, /no other node of this swarm answers/);
    const intruding = await stranger.skep("swarm", "reconnect", hosts.ipOf(m2));
    assert.match(failed("reconnect", intruding), /no other node of this swarm answers/);
    assert.equal((await nodesOf(stranger)).length, 1);

    const output = await skep(m2, ...must(advice[2], "a command").split(" "));
    assert.match(output, /Found manager \w+ at .*\nThis node is connected to the leader/);
    // A manager can also tell the nodes that are still missing.
    await skep(m1, "swarm", "reconnect", hosts.ipOf(m3), hosts.ipOf(worker));
    await untilHealed();
    assert.equal((await nodesOf(m1)).length, 4);
  });

  it("heals if one of two managers has moved", async () => {
    await skep(m1, "node", "demote", "h3");
    await until("two managers", 30_000, async () => {
      const nodes = await nodesOf(m1).catch(() => []);
      return nodes.filter(({ ManagerStatus }) => ManagerStatus).length === 2;
    });
    await restartWith([[m2]]);
    await untilHealed();
  });

  it("heals if one of two managers moves while its daemon runs", async () => {
    await hosts.move(m1);
    await untilHealed();
  });

  it("takes a new address from the user if the interface has several", async () => {
    const [first, second] = [hosts.unusedIp(), hosts.unusedIp()];
    await m2.stop();
    await hosts.move(m2, first);
    await m2.host.exec(["ip", "addr", "add", `${second}/24`, "dev", "eth0"]);
    await m2.start();
    const { Problems } = await getJson<HostReportJson>(m2, "/system/doctor");
    assert.ok(Problems.some(({ Remedy }) => Remedy.includes("reconnect --advertise-addr")));
    await skep(m2, "swarm", "reconnect", "--advertise-addr", first);
    await untilHealed();
  });

  async function restartWith(moves: readonly (readonly [TestDaemon, string?])[]): Promise<void> {
    await hosts.restartWith(cluster.members, moves);
  }

  async function untilHealed(): Promise<void> {
    await hosts.untilFollowed([m1, m2, m3, worker]);
    await hosts.untilMeshReaches(4, m1);
  }
});
