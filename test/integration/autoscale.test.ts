import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { AutoscaleChangeJson } from "../../src/rest/wire/autoscale.ts";
import { TestPrometheus } from "../support/prometheus.ts";
import { docker, failed, serviceOf, skep, TestCluster, tasksOf } from "../support/test-cluster.ts";
import { until } from "../support/until.ts";

const image = "sleeper:1";
const waitMs = 90_000;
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

describe("autoscaling", function () {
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
    await create("busy", "max=2,cpu=30,up-after=0", 1, "while :; do :; done");
    await create("idle", "max=2,cpu=70,down-after=0", 2);
    await skep(cluster.first, "swarm", "update", "--autoscale-prometheus=http://127.0.0.1:9090");
    for (const { name, query } of [...badQueries, { name: "queue", query: "vector(15)" }]) {
      await create(name, `min=0,max=5,query=${query},query-target=10,up-after=0`, 0);
    }
  });
  after(async () => {
    prometheus?.stop();
    await cluster?.destroy();
  });

  it("keeps its replicas when the docker CLI deploys a stack again", async () => {
    const file = join(cluster.first.host.stateDir, "stack.yml");
    const deploy = { labels: { "skep.autoscale": "max=3,window=00:00-24:00/2" } };
    writeFileSync(file, JSON.stringify({ version: "3.8", services: { web: { image, deploy } } }));
    const command = ["stack", "deploy", "--resolve-image=never", "-c", file, "shop"];
    await docker(cluster.first, ...command);
    const change = await changeOf("shop_web");
    await docker(cluster.first, ...command);
    const { Spec, Autoscale } = await serviceOf(cluster.first, "shop_web");
    assert.deepEqual([Spec.Mode.Replicated?.Replicas, Autoscale?.Changes], [2, [change]]);
  });

  it("scales from zero by a query to Prometheus", async () => {
    assert.equal((await changeOf("queue")).Reason, "the query returns 15 (target 10 per task)");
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

  it("adds a task to a busy service without restarting the first, and says why", async () => {
    const { first } = cluster;
    await cluster.converged("busy", 2, { timeoutMs: waitMs });
    assert.equal((await tasksOf(first, "busy")).length, 2);
    assert.match(
      await skep(first, "service", "ps", "busy"),
      /1 -> 2, .*: cpu is \d+% of the limit/,
    );
    const events = await docker(
      first,
      "events",
      "--since=1h",
      `--until=${Math.ceil(Date.now() / 1000)}`,
      "--filter=type=service",
    );
    assert.match(events, /autoscale.reason=cpu is .*name=busy, replicas.new=2/);
  });

  it("removes a task from an idle service", async () => {
    assert.equal((await changeOf("idle")).To, 1);
    await cluster.converged("idle", 1, { timeoutMs: waitMs });
  });

  async function create(
    Name: string,
    policy: string,
    Replicas: number,
    script = "sleep 600",
  ): Promise<void> {
    const { status, body } = await cluster.first.api("POST", "/services/create", {
      Name,
      Labels: { "skep.autoscale": policy },
      Mode: { Replicated: { Replicas } },
      TaskTemplate: {
        ContainerSpec: { Image: image, Command: ["/bin/sh", "-c", script], StopSignal: "SIGKILL" },
        Resources: { Limits: { NanoCPUs: 0.05e9 } },
      },
    });
    assert.equal(status, 201, JSON.stringify(body));
  }

  async function changeOf(name: string): Promise<AutoscaleChangeJson> {
    return await until(
      `a change of ${name}`,
      waitMs,
      async () => (await serviceOf(cluster.first, name)).Autoscale?.Changes[0],
      250,
    );
  }
});
