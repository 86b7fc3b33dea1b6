import assert from "node:assert/strict";
import { join } from "node:path";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = (hostFolder: string) => `
services:
  web:
    image: skep-test
    command: [sh, -c, "trap exit TERM; sleep 1000 & wait"]
    volumes: ["${hostFolder}/\${UPLOADS:-a}:/uploads", "data:/data", "./page:/page:ro"]
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s } }
  migrate:
    image: skep-test
    command: ["true"]
    deploy: { mode: replicated-job, labels: { skep.job-timeout: "\${TIMEOUT:-1h}" } }
volumes:
  data: { name: "\${DATA:-first}" }
`;

describe("variables outside of a container's environment", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    const files = {
      "compose.yaml": compose(join(cluster.first.host.stateDir, "up")),
      page: "page",
    };
    shop = new DeployProject(cluster.first, "shop", files);
    await shop.skep("deploy");
    await shop.skep("service exec shop_web touch /uploads/photo /data/rows");
  });
  after(async () => await cluster?.destroy());

  for (const [name, folder, file] of [
    ["UPLOADS", "/uploads", "photo"],
    ["DATA", "/data", "rows"],
  ]) {
    it(`choose other data for ${folder}, and lead back to the former`, async () => {
      const listed = () => shop.skep(`service exec shop_web ls ${folder}`);
      assert.match(
        await shop.skep(`env set --accept data:web ${name}=other`),
        /WARNING.*shop_web/i,
      );
      assert.equal(await listed(), "");
      assert.equal(await shop.skep("service exec shop_web cat /page"), "page");
      assert.match(await shop.skep("deploy"), /No changes/);
      await shop.skep(`env unset --accept data:web ${name}`);
      assert.equal(await listed(), `${file}\n`);
    });
  }

  it("change a job's settings without another run, and only to valid ones", async () => {
    const tasks = () => shop.skep("service ps -q shop_migrate");
    const before = await tasks();
    assert.match(await shop.skep("env set TIMEOUT=2h"), /shop_migrate, which does not run/);
    await shop.skep("env set TIMEOUT=soon", 1);
    assert.match(await shop.skep("service inspect shop_migrate"), /"skep.job-timeout": "2h"/);
    assert.equal(await tasks(), before);
    assert.match(await shop.skep("deploy"), /No changes/);
  });
});
