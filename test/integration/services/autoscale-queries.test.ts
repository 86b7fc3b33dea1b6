import assert from "node:assert/strict";
import {
  docker,
  failed,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import {
  changeOf,
  createAutoscaled,
  image,
  waitMs,
} from "../../support/fakes/autoscaled-services.ts";
import { TestPrometheus } from "../../support/programs/prometheus.ts";
import { until } from "../../support/until.ts";

const badQueries = [
  { name: "nan", query: "0/0", want: /returns NaN/ },
  { name: "empty", query: "nothing", want: /matches no series/ },
  {
    name: "several",
    query: 'vector(1) or label_replace(vector(2),"a","b","","")',
    want: /2 series/,
  },
  { name: "range", query: "up[1m]", want: /instant vector/ },
  { name: "syntax", query: "1 +", want: /parse error/ },
];

describe("autoscaling by queries", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let prometheus: TestPrometheus;

  // Measurements take time, so all services start together.
  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [{ tag: image, cmd: ["/bin/sleep", "600"] }],
    });
    prometheus = new TestPrometheus(cluster.first.host, "{}");
    await skep(cluster.first, "swarm", "update", "--autoscale-prometheus=http://127.0.0.1:9090");
    for (const { name, query } of [...badQueries, { name: "queue", query: "vector(15)" }]) {
      await createAutoscaled(
        cluster.first,
        name,
        `min=0,max=5,query=${query},query-target=10,up-after=0`,
        0,
      );
    }
  });
  after(async () => {
    prometheus?.stop();
    await cluster?.destroy();
  });

  it("scales from zero by a query to Prometheus", async () => {
    assert.equal(
      (await changeOf(cluster.first, "queue")).Reason,
      "the query returns 15 (target 10 per task)",
    );
    await cluster.converged("queue", 2, { timeoutMs: waitMs });
  });

  it("says why a query is of no use", async () => {
    for (const { name, want } of badQueries) {
      await until(
        `${want} for ${name}`,
        waitMs,
        async () => want.test((await serviceOf(cluster.first, name)).Autoscale?.Reason ?? ""),
        250,
      );
    }
  });

  it("survives updates by the docker CLI, which can scale only after turning it off", async () => {
    const { first } = cluster;
    await docker(first, "service", "update", "-d", "--label-add=a=b", "queue");
    const refusal = failed("scale", await first.docker("service", "scale", "-d", "queue=1"));
    assert.match(refusal, /queue is autoscaled/);
    await docker(
      first,
      "service",
      "update",
      "-d",
      "--label-rm=skep.autoscale",
      "--replicas=0",
      "queue",
    );
    const { Spec, Autoscale } = await serviceOf(first, "queue");
    assert.deepEqual([Spec.Mode.Replicated?.Replicas, Autoscale], [0, undefined]);
  });
});
