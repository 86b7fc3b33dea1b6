import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { nodesOf, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { standIn } from "../../support/programs/stand-in.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;

describe("a daemon that returns after its node was drained", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let endStandIn = (): void => {};

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [webImage("1")] });
  });

  after(async () => {
    endStandIn();
    await cluster?.destroy();
  });

  it("stops its task only after its own load balancers have changed, however slowly", async () => {
    const { first } = cluster;
    const worker = must(cluster.workers[0], "a worker");
    const run = (line: string) => skep(first, ...line.split(" "));
    await cluster.heartbeatEvery("2s");
    // A drain period would let the requests themselves keep the task alive.
    await run(
      "service create --name web --mode global -p 8080:80 --stop-drain-period 0s skep-web:1",
    );
    await worker.stop();
    await until("a node that is down", waitMs, async () =>
      (await nodesOf(first)).some(({ Status }) => Status.State === "down"),
    );
    await run("node drain --wait h2");

    endStandIn = standIn("nft", '[ "$1" = -f ] && sleep 2\nexec "$real" "$@"');
    const url = `http://${worker.host.ip}:8080/`;
    const load = startRequestLoad(`/run/netns/${first.host.name}`, url, 10);
    await worker.start();
    await until("the end of the task", waitMs, async () =>
      (await tasksOf(first, "web")).some(({ Status }) => Status.State === "shutdown"),
    );
    const result = await load.stop();
    assertAllAnswered(result);
    assert.ok(result.ok > 10, `${result.ok} answers`);
  });
});
