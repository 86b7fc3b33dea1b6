import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import { skep, TestCluster } from "../support/cluster/test-cluster.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { until } from "../support/until.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const files = {
  Dockerfile: "FROM shop-redis:1\nVOLUME /var/lib/redis\nWORKDIR /var/lib/redis\n",
  "compose.yaml": `
x-redis: &redis
  image: redis-with-volume:1
  deploy: { update_config: { monitor: 1s }, placement: { constraints: [node.role==worker] } }
services:
  store: { <<: *redis, command: redis-server }
  cache: { <<: *redis, command: 'redis-server --save ""' }
`,
};

describe("Redis that has not yet saved to its VOLUME", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  after(() => cluster?.destroy());

  it("keeps its keys through a partition and a drain, while a cache fails over", async () => {
    await shopArchive();
    cluster = await TestCluster.create({ managers: 1, workers: 2 });
    await loadShopImages(cluster.workers);
    const [first, second] = [must(cluster.workers[0], "h2"), must(cluster.workers[1], "h3")];
    const shop = new DeployProject(cluster.first, "shop", files);
    for (const worker of cluster.workers)
      await skep(worker, "build", "-t", "redis-with-volume:1", shop.folder);
    const runsOnSecond = async (name: string) =>
      (await cluster.containersOf(name, [second])).length > 0;
    const untilAnswers = (command: string, answer: string) =>
      until(
        command,
        120_000,
        async () =>
          (await shop.run(`service exec shop_store redis-cli ${command}`)).stdout.trim() === answer,
        500,
      );
    await shop.skep("node update --availability pause h3");
    await shop.skep("deploy --resolve-image never");
    await shop.skep("node update --availability active h3");
    await untilAnswers("set order 42", "OK");
    assert.equal(await shop.skep("service exec shop_store ls /var/lib/redis"), "");

    await first.host.partition();
    await until("the cache's failover", 120_000, () => runsOnSecond("shop_cache"), 500);
    assert.match(
      await shop.skep("service ps --no-trunc shop_store"),
      /is on node h2, which is down/,
    );
    await first.host.heal();
    await untilAnswers("get order", "42");

    await shop.skep("node drain --wait h2");
    await untilAnswers("get order", "42");
    assert.equal(await runsOnSecond("shop_store"), true);
  });
});
