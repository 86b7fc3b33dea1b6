import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { favourContainers } from "../../support/cluster/favour-containers.ts";
import { serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import {
  assertAllAnswered,
  type LoadResult,
  startRequestLoad,
} from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

describe("a rolling update whose leader is killed", function () {
  this.timeout(200_000);
  let cluster: TestCluster;

  before(async () => {
    const images = [webImage("1"), webImage("2")];
    cluster = await TestCluster.create({
      managers: 3,
      workers: 1,
      images,
      prepare: favourContainers,
    });
    const create = "service create -d --name web --replicas 6 -p 8080:80";
    const update = "--update-parallelism 1 --update-monitor 500ms";
    await skep(cluster.first, ...`${create} ${update} skep-web:1`.split(" "));
    await cluster.converged("web", 6);
  });

  after(() => cluster?.destroy());

  it("continues with the next leader, without a failed request", async () => {
    const leader = await cluster.leader();
    const [one, two] = cluster.members.filter((daemon) => daemon !== leader);
    assert.ok(one !== undefined && two !== undefined);
    const worker = must(cluster.workers[0], "the worker");
    const loads = [one, two].map(({ host }) =>
      startRequestLoad(`/run/netns/${worker.host.name}`, `http://${host.ip}:8080/`, 50),
    );
    let results: LoadResult[];
    try {
      await skep(one, ..."service update -d --image skep-web:2 web".split(" "));
      await pause(2_000);
      await leader.stop("SIGKILL");
      await pause(2_000);
      await leader.start();
      await until("the end of the update", 120_000, async () => {
        const service = await serviceOf(one, "web").catch(() => undefined);
        return service?.UpdateStatus?.State === "completed";
      });
      await cluster.converged("web", 6, { by: one });
    } finally {
      results = await Promise.all(loads.map((load) => load.stop()));
    }
    for (const result of results) {
      const { bodies } = result;
      assertAllAnswered(result);
      assert.ok((bodies["1"] ?? 0) > 0 && (bodies["2"] ?? 0) > 0, JSON.stringify(bodies));
    }
  });
});
