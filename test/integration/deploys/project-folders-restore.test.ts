import assert from "node:assert/strict";
import { join } from "node:path";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = `
services:
  app:
    image: skep-test
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: [./data:/data]
    deploy: { update_config: { monitor: 1s } }
`;
const deploy = "deploy --resolve-image never";

describe("the backup of a project's folder", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  const inside = (service: string, script: string) =>
    skep(cluster.first, "service", "exec", service, "sh", "-c", script);

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [{}] });
    await cluster.heartbeatEvery("60s");
  });
  after(async () => await cluster?.destroy());

  it("fills staging before its first deploy, which adds its own files", async () => {
    const project = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      "data/settings": "production",
      password: "password",
    });
    await project.skep(deploy);
    await inside("shop_app", "echo order > /data/orders");
    const repository = join(cluster.first.host.stateDir, "repository");
    await project.skep("secret create restic password");
    await project.skep(`swarm repository set ${repository} --password-secret restic`);
    await project.skep("volume backup shop_data");
    await project.skep("volume restore shop_data --into staging_data");
    project.write({ "data/settings": "staging" });
    assert.match(
      await project.skep(`${deploy} -p staging`),
      /volume staging_data,.*keeps its data/,
    );
    assert.equal(await inside("staging_app", "cat /data/orders /data/settings"), "order\nstaging");
    assert.match(await project.skep(`${deploy} -p staging`), /No changes/);
  });
});
