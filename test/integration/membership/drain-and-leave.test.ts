import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { favourContainers } from "../../support/cluster/favour-containers.ts";
import {
  docker,
  joinSwarm,
  nodeIdOf,
  nodesOf,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  assertAllAnswered,
  type LoadResult,
  startRequestLoad,
} from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const image = "skep-web:1";
/** Like most servers, it closes its port at the stop signal and exits later. */
const server = "httpd -f -h /www & trap 'kill $!; sleep 1; exit' TERM; wait";
const serverImage = {
  ...webImage("1"),
  cmd: ["sh", "-c", `mkdir -p /www; echo ok > /www/index.html; ${server}`],
};
const leaveMaxMs = 25_000;

describe("a node that is taken out of service", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let first: TestDaemon;
  let second: TestDaemon;

  beforeEach(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      spares: 1,
      images: [serverImage],
      prepare: favourContainers,
    });
    first = cluster.first;
    second = must(cluster.spares[0], "a second host");
  });
  afterEach(() => cluster?.destroy());

  describe("by a drain", () => {
    it("loses no request to a single start-first replica, by published port or virtual IP", async () => {
      await skep(first, "network", "create", "-d", "overlay", "back");
      await createService("web", 1, "--update-order start-first -p 8080:80");
      await createService("api", 1, "--update-order start-first --network back");
      await joinSwarm(second, "worker", first);
      await createService("client", 1, "--constraint node.role==worker --network back");
      const [client] = await cluster.containersOf("client", [second]);
      const vip = (await serviceOf(first, "api")).Endpoint?.VirtualIPs?.[0]?.Addr?.split("/")[0];
      const byVip = [`/proc/${must(client, "the client").pid}/ns/net`, `http://${vip}/`] as const;
      await underLoad([byVip, publishedPortAt(second)], async () => {
        await skep(first, "node", "drain", "--wait", await nodeIdOf(first));
        for (const name of ["web", "api"]) {
          const [task] = await cluster.converged(name, 1);
          assert.equal(task?.NodeID, await nodeIdOf(second));
        }
      });
    });

    it("stops a start-first task whose replacement fits nowhere", async () => {
      await createService("web", 1, "--update-order start-first -p 8080:80");
      const pid = await webPidOn(first);
      await docker(first, "node", "update", "--availability", "drain", await nodeIdOf(first));
      await until("the end of the task", 20_000, async () => !existsSync(`/proc/${pid}`));
    });
  });

  describe("by swarm leave", () => {
    it("loses no request as a worker, and is shown as having left", async () => {
      await serveOnBothNodes("worker");
      const nodeId = await nodeIdOf(second);
      await underLoad([publishedPortAt(first)], () => leave(docker, second));
      const status = (await nodesOf(first)).find(({ ID }) => ID === nodeId)?.Status;
      assert.deepEqual([status?.State, status?.Message], ["down", "the node has left the swarm"]);
      await cluster.converged("web", 2);
    });

    it("loses no request as a follower", async () => {
      await serveOnBothNodes("manager");
      await underLoad([publishedPortAt(first)], () => leave(docker, second, "--force"));
      await cluster.converged("web", 2);
    });

    it("loses no request as the leader", async () => {
      await serveOnBothNodes("manager");
      await underLoad([publishedPortAt(second)], async () => {
        await leave(skep, first, "--force");
        await until("the replacement", 30_000, async () => {
          return (await cluster.containersOf("web", [second])).length === 2;
        });
      });
    });

    it("loses no request as the last manager, whose worker then leaves without a leader", async () => {
      await serveOnBothNodes("worker");
      await underLoad([publishedPortAt(second)], () => leave(skep, first, "--force"));
      await leave(skep, second);
    });

    it("ends soon when it is cut off from the leader", async () => {
      await serveOnBothNodes("worker");
      await second.host.partition();
      await leave(skep, second);
    });

    it("ends soon as the only node", async () => {
      await createService("web", 2, "-p 8080:80");
      await leave(skep, first, "--force");
    });
  });

  async function createService(name: string, replicas: number, flags: string): Promise<void> {
    const command = `service create -d --name ${name} --replicas ${replicas} ${flags} ${image}`;
    await skep(first, ...command.split(" "));
    await cluster.converged(name, replicas);
  }

  async function serveOnBothNodes(role: "worker" | "manager"): Promise<void> {
    await joinSwarm(second, role, first);
    await createService("web", 2, "-p 8080:80");
  }

  async function webPidOn(daemon: TestDaemon): Promise<number> {
    const [container] = await cluster.containersOf("web", [daemon]);
    return must(container, "a task on the node").pid;
  }

  async function leave(cli: typeof skep, daemon: TestDaemon, ...flags: string[]): Promise<void> {
    const pid = await webPidOn(daemon);
    const startMs = Date.now();
    await cli(daemon, "swarm", "leave", ...flags);
    const tookMs = Date.now() - startMs;
    assert.ok(tookMs < leaveMaxMs, `leaving took ${tookMs} ms`);
    assert.ok(!existsSync(`/proc/${pid}`), "the task still runs");
  }
});

type Target = readonly [namespacePath: string, url: string];

function publishedPortAt({ host }: TestDaemon): Target {
  return [`/run/netns/${host.name}`, `http://${host.ip}:8080/`];
}

/** Asserts that all requests to the targets are answered while `action` runs. */
async function underLoad(targets: readonly Target[], action: () => Promise<void>): Promise<void> {
  const loads = targets.map((target) => startRequestLoad(...target, 50));
  let results: LoadResult[];
  try {
    await action();
  } finally {
    results = await Promise.all(loads.map((load) => load.stop()));
  }
  for (const [index, result] of results.entries()) {
    assert.ok(result.sent > 0, "no request was sent");
    assertAllAnswered(result, targets[index]?.[1]);
  }
}
