import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { MovingHosts } from "../../support/cluster/moving-hosts.ts";
import {
  docker,
  getJson,
  nodesOf,
  pidsOf,
  swarmInfo,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = {
  tag: "web:1",
  cmd: ["sh", "-c", "hostname >/www/index.html; exec httpd -f -h /www"],
};
const waitMs = 40_000;

describe("nodes that joined without --advertise-addr, and whose hosts get other addresses", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let hosts: MovingHosts;
  const node = (at: number) => must(cluster.spares[at], "a node");
  const ipOf = (daemon: TestDaemon) => hosts.ipOf(daemon);

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 3, images: [image] });
    hosts = new MovingHosts(cluster.daemons);
    await docker(node(0), "swarm", "init", "--dispatcher-heartbeat", "20s");
    await Promise.all([join(node(1)), join(node(2))]);
    const create = "service create -d --no-resolve-image --name web --mode global -p 8080:80";
    await docker(node(0), ...create.split(" "), "--hostname", "{{.Node.Hostname}}", image.tag);
    await cluster.converged("web", 3, { by: node(0) });
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("heal as a worker, whose task keeps running", async () => {
    const tasks = async () => pidsOf(await cluster.containersOf("web", cluster.spares));
    const before = await tasks();
    await moveWhileStopped(node(1));
    await untilMeshWorks(node(1));
    assert.deepEqual(await tasks(), before);
  });

  it("return from a borrowed address when their own is back, even after a restart", async () => {
    const worker = node(2);
    const own = ipOf(worker);
    await hosts.move(worker);
    await hosts.untilFollowed([node(0), worker]);
    await worker.stop();
    await worker.start();
    await hosts.add(worker, own);
    await until("the own address", waitMs, async () => (await swarmInfo(worker)).NodeAddr === own);
    await untilMeshWorks(worker);
    // The leader lists a worker at the source of its session, which lasts as long as the borrowed address.
    await hosts.move(worker, own);
    await hosts.untilFollowed([node(0), worker]);
  });

  it("heal as the only manager, which tells its workers", async () => {
    await moveWhileStopped(node(0));
    await hosts.untilFollowed([node(0), node(1), node(2)]);
    await untilMeshWorks(node(0));
  });

  it("are told the manager's address by a new join, if all have moved", async () => {
    await hosts.restartWith(cluster.spares, [[node(0)], [node(1)], [node(2)]]);
    const advice = `"skep swarm reconnect ${ipOf(node(0))}" as root there`;
    await until(
      "the advice for a node that is down",
      120_000,
      async () => (await node(0).skep("status")).stdout.includes(advice),
      1000,
    );
    await Promise.all([join(node(1)), join(node(2))]);
    await hosts.untilFollowed([node(0), node(1), node(2)]);
    await untilMeshWorks(node(0));
  });

  it("heal as one of three managers, while the daemon runs", async () => {
    await docker(node(0), "node", "promote", "h2", "h3");
    const reachable = (ip: string) => async () => {
      const managers = (await nodesOf(node(0))).flatMap(({ ManagerStatus }) =>
        ManagerStatus?.Reachability === "reachable" ? ManagerStatus.Addr : [],
      );
      return managers.length === 3 && managers.includes(`${ip}:2377`);
    };
    await until("three managers", waitMs, reachable(ipOf(node(1))));
    await hosts.move(node(2));
    await until("the manager at its new address", waitMs, reachable(ipOf(node(2))));
    await untilMeshWorks(node(2));
  });

  async function join(daemon: TestDaemon): Promise<void> {
    const { JoinTokens } = await getJson<{ JoinTokens: { Worker: string } }>(node(0), "/swarm");
    await docker(daemon, "swarm", "join", "--token", JoinTokens.Worker, `${ipOf(node(0))}:2377`);
  }

  async function moveWhileStopped(daemon: TestDaemon): Promise<void> {
    await daemon.stop();
    await hosts.move(daemon);
    await daemon.start();
  }

  /** Waits until the node's published port leads to the tasks of all nodes. */
  async function untilMeshWorks(daemon: TestDaemon): Promise<void> {
    await hosts.untilMeshReaches(3, daemon);
  }
});
