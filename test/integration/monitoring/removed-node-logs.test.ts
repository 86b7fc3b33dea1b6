import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { getJson, nodeIdOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

describe("the logs of a service, after one of its nodes was removed", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
  });
  after(() => cluster?.destroy());

  it("are those of the other nodes, and no error", async () => {
    const [manager, worker] = [cluster.first, must(cluster.workers[0], "the worker")];
    const flags = "--name=shop_web --mode=global --label=com.docker.stack.namespace=shop";
    const command = ["skep-test", "sh", "-c", "echo ready; exec sleep 600"];
    await skep(manager, "service", "create", ...flags.split(" "), "--stop-signal=KILL", ...command);
    const lines = async (...args: string[]) => (await skep(manager, ...args)).match(/ready/g);
    await until(
      "both lines",
      30_000,
      async () => (await lines("service", "logs", "shop_web"))?.length === 2,
    );
    await skep(manager, "node", "rm", "--force", await nodeIdOf(worker));
    const { stderr } = await manager.skep("service", "logs", "shop_web");
    // The warning needs the record of the node's task, which the leader deletes soon.
    const tasks = await getJson<unknown[]>(manager, "/tasks");
    assert.match(stderr, tasks.length === 2 ? /logs went with it/ : /^$|logs went with it/);
    for (const line of [
      "service logs shop_web",
      "stack logs shop",
      "service logs --grep=r shop_web",
    ])
      assert.equal((await lines(...line.split(" ")))?.length, 1, line);
  });
});
