import assert from "node:assert/strict";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

const compose = (volumes: string, choices = "") => `
services:
  app:
    image: skep-test
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: [${volumes}]
    deploy: { update_config: { monitor: 1s } }
x-skep-mounts: { ${choices} }
`;
const deploy = "deploy --resolve-image never";

// Each case continues with the cluster that the previous one left.
describe("the folders of projects in a cluster that comes from 0.3.0", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let old: DeployProject;
  const inside = (script: string) =>
    skep(cluster.first, "service", "exec", "old_app", "sh", "-c", script);

  before(async () => {
    const build = await releasedBuild("0.3.0");
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}], build });
    await cluster.heartbeatEvery("60s");
    old = new DeployProject(cluster.first, "old", {
      "compose.yaml": compose("./data:/data, ./a.conf:/a.conf:ro"),
      "data/PG_VERSION": "17",
      "a.conf": "a",
    });
    await old.skep(deploy);
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  it("keeps the bind mounts that run, also from another checkout", async () => {
    const elsewhere = new DeployProject(cluster.first, "elsewhere", {
      "compose.yaml": compose("./data:/data, ./a.conf:/a.conf:ro"),
      "a.conf": "a",
    });
    for (const project of [old, elsewhere]) {
      const output = await project.skep(`${deploy} -p old`);
      assert.ok(output.includes(`mount ./data: a bind mount of ${old.folder}/data`), output);
      assert.match(output, /No changes/);
    }
  });

  // Effect of compose: x-skep-mounts
  it("takes a database into a volume when it is asked to, and only once", async () => {
    old.write({ "compose.yaml": compose("./data:/data", "./data: import") });
    // The checkout's folder may be older than the one on the node.
    await assert.rejects(old.skep(deploy), /--accept data:app/);
    await old.skep(`${deploy} --accept data:app`);
    assert.equal(await inside("cat /data/PG_VERSION; printf 18 > /data/PG_VERSION"), "17");
    old.write({ "data/PG_VERSION": "16" });
    assert.match(await old.skep(deploy), /No changes/);
    await skep(cluster.first, "service", "update", "--force", "old_app");
    assert.equal(await inside("cat /data/PG_VERSION"), "18");
  });
});
