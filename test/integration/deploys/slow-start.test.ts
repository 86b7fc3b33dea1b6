import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const fileWith = (test: string) => ({
  "compose.yaml": `services:
  db:
    image: ${scriptImage.tag}
    command: [sh, -c, "touch /db/rows; while test -e /db/recovering; do sleep 1; done; touch /dev/shm/up; sleep 999"]
    stop_signal: SIGKILL
    volumes: ["data:/db"]
    healthcheck: { test: "${test}", interval: 1s, retries: 2 }
    deploy: { restart_policy: { delay: 1s }, update_config: { monitor: 1s } }
volumes: { data: {} }`,
});

describe("a database that starts more slowly than its health check allows", function () {
  this.timeout(600_000);
  const deploy = "deploy --resolve-image never";
  let cluster: TestCluster;
  let shop: DeployProject;
  const running = async () => (await shop.tasks()).find(({ Status }) => Status.State === "running");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    shop = new DeployProject(cluster.first, "shop", fileWith("test -e /dev/shm/up"));
    await shop.skep(deploy);
  });
  after(() => cluster?.destroy());

  it("gets time after a crash, and the status says why", async () => {
    const mark = join(cluster.first.host.stateDir, "d/volumes/shop_data/_data/recovering");
    writeFileSync(mark, "");
    const { id } = must((await cluster.containersOf("shop_db"))[0], "its container");
    await cluster.first.api("POST", `/containers/${id}/kill`);
    const why = /waiting for its health check to pass;?\s+it gets 5 minutes, because .* its data/;
    await until(
      "the reason",
      120_000,
      async () => why.test((await shop.run("status")).stdout),
      2_000,
    );
    rmSync(mark);
    const { Status } = await until("its start", 120_000, running, 500);
    assert.deepEqual(
      [Status.Reason, Status.Err ?? "", (await shop.tasks()).length],
      ["slow-start", "", 2],
    );
  });

  it("still has a bad version undone", async () => {
    shop.write(fileWith("false"));
    assert.match(await shop.skep(deploy, 1), /unhealthy container/);
    const { Spec } = await until("the former version", 120_000, running, 500);
    assert.match(String(Spec.ContainerSpec?.Healthcheck?.Test), /shm/);
  });
});
