import assert from "node:assert/strict";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { untilServing, versionedImage } from "../../support/cluster/versions.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

describe("rollbacks of what 0.6.0 has stored", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  const service = (line: string) => cluster.first.skep("service", ...line.split(" "));

  before(async () => {
    const images = ["skep-versioned", "redis:1", "redis:2"].map((tag) => ({
      ...versionedImage,
      tag,
      env: ["PATH=/bin", `TAG=${tag}`],
    }));
    cluster = await TestCluster.create({
      managers: 1,
      images,
      build: await releasedBuild("0.6.0"),
    });
    shop = new DeployProject(cluster.first, "shop", { key: "leaked", rotated: "rotated" });
    const updates = { updated: "2", paused: "bad", overwritten: "bad" };
    await Promise.all(
      Object.entries(updates).map(async ([name, version]) => {
        await service(
          `create --name ${name} --replicas 3 --update-delay 5s --no-resolve-image -e VERSION=1 skep-versioned`,
        );
        await service(`update --env-add VERSION=${version} ${name}`);
      }),
    );
    await service("update overwritten");
    for (const VERSION of ["1", "2"]) {
      const services = {
        db: { image: `redis:${VERSION}` },
        web: { image: "skep-versioned", environment: { VERSION }, secrets: ["key"] },
      };
      shop.write({
        "compose.yaml": JSON.stringify({
          "x-skep-on-undo": "refuse",
          services,
          secrets: { key: { file: "key" } },
        }),
      });
      await skep(
        cluster.first,
        "deploy",
        "--resolve-image",
        "never",
        "-f",
        `${shop.folder}/compose.yaml`,
      );
    }
    await shop.skep("secret update shop_key rotated");
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  for (const name of ["updated", "paused", "overwritten"])
    it(`return the ${name} service to the version that worked`, async () => {
      if (name === "paused") await shop.skep("service scale paused=4");
      await shop.skep(`service rollback ${name}`);
      await untilServing(cluster.first, name, "1", name === "paused" ? 4 : 3);
    });

  it("keep a release's secret, and leave its database alone", async () => {
    assert.match(await shop.skep("rollback"), /today's secret shop_key.*keeps the image redis:2/s);
    await untilServing(cluster.first, "shop_web", "1", 1);
    assert.match(await shop.skep("service exec shop_web cat /run/secrets/key"), /rotated/);
  });
});
