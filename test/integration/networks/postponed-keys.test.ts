import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;

describe("a demotion just after another node's daemon has stopped", function () {
  this.timeout(400_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 2, workers: 1, isPlain: true });
  });
  after(() => cluster?.destroy());

  it("postpones the renewal of the keys until that daemon is back", async () => {
    const { first } = cluster;
    const worker = must(cluster.workers[0], "a worker");
    const isPostponed = async () =>
      JSON.stringify(await getJson(first, "/swarm/problems")).includes("are not renewed");
    await skep(first, "network", "create", "-d", "overlay", "--opt", "encrypted", "secure");
    await worker.stop();
    await skep(first, "node", "demote", "h2");
    await until("a postponed renewal", waitMs, isPostponed, 500);
    await worker.start();
    await until("its end", waitMs, async () => !(await isPostponed()), 500);
  });
});
