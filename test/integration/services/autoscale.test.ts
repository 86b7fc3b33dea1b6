import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  docker,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import {
  changeOf,
  createAutoscaled,
  image,
  waitMs,
} from "../../support/fakes/autoscaled-services.ts";

describe("autoscaling", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  // Measurements take time, so all services start together.
  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [{ tag: image, cmd: ["/bin/sleep", "600"] }],
    });
    await createAutoscaled(
      cluster.first,
      "busy",
      "max=2,cpu=30,up-after=0",
      1,
      "while :; do :; done",
    );
    await createAutoscaled(cluster.first, "idle", "max=2,cpu=70,down-after=0", 2);
  });
  after(async () => {
    await cluster?.destroy();
  });

  it("keeps its replicas when the docker CLI deploys a stack again", async () => {
    const file = join(cluster.first.host.stateDir, "stack.yml");
    const deploy = { labels: { "skep.autoscale": "max=3,window=00:00-24:00/2" } };
    writeFileSync(file, JSON.stringify({ version: "3.8", services: { web: { image, deploy } } }));
    const command = ["stack", "deploy", "--resolve-image=never", "-c", file, "shop"];
    await docker(cluster.first, ...command);
    const change = await changeOf(cluster.first, "shop_web");
    await docker(cluster.first, ...command);
    const { Spec, Autoscale } = await serviceOf(cluster.first, "shop_web");
    assert.deepEqual([Spec.Mode.Replicated?.Replicas, Autoscale?.Changes], [2, [change]]);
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
    assert.equal((await changeOf(cluster.first, "idle")).To, 1);
    await cluster.converged("idle", 1, { timeoutMs: waitMs });
  });
});
