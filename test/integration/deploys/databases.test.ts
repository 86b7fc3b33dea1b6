import assert from "node:assert/strict";
import { operator } from "../../support/cluster/operator.ts";
import { serviceOf, TestCluster } from "../../support/cluster/test-cluster.ts";
import { versionedImage } from "../../support/cluster/versions.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = (db: object = {}, VERSION = "1") => ({
  "compose.yaml": JSON.stringify({
    services: {
      db: {
        image: "postgres:1",
        environment: { VERSION, PGDATA: `\${PGDATA:-/data/pg}` },
        volumes: ["data:/data"],
        ...db,
      },
      web: { image: versionedImage.tag, environment: { VERSION } },
    },
    volumes: { data: {} },
  }),
});
const deploy = "deploy --resolve-image never";
const postgres = { IsDatabase: true, Engine: "postgres", DataDirectory: "/data/pg" };
const planLine = "    database: postgres, data directory /data/pg";

describe("the classification of a database", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  const classification = async (name = "shop_db") =>
    (await serviceOf(cluster.first, name)).Database;

  async function databaseLines(line: string) {
    // A preview exits with 2 if there are changes.
    const output = await shop.skep(line, /diff|dry-run/.test(line) ? 2 : 0);
    return output.match(/^ {4}(database|no longer).*/gm);
  }

  before(async () => {
    const images = [versionedImage, { ...versionedImage, tag: "postgres:1" }];
    cluster = await TestCluster.create({ managers: 1, images });
    shop = new DeployProject(cluster.first, "shop", compose());
  });
  after(async () => await cluster?.destroy());

  it("is shown by the plans of a first deploy", async () => {
    const diff = "stack diff --resolve-image never -c compose.yaml shop";
    for (const line of [diff, `${deploy} --dry-run`, deploy])
      assert.deepEqual(await databaseLines(line), [planLine], line);
  });

  it("is shown by inspect, also for a service that is none", async () => {
    assert.deepEqual(
      [await classification(), await classification("shop_web")],
      [postgres, { IsDatabase: false }],
    );
    assert.match(
      await shop.skep("service inspect --pretty shop_db"),
      /Database:\s+Engine:\s+postgres\s+Data directory:\s+\/data\/pg\n/,
    );
    assert.doesNotMatch(await shop.skep("service inspect --pretty shop_web"), /Database/);
  });

  it("causes no diff and no restart when Docker's CLI writes the spec back", async () => {
    const user = operator(cluster.first, "docker", "shop_db");
    const before = await user.tasks("1");
    await user.run("update -q NAME");
    assert.doesNotMatch(await shop.skep(deploy), /~ service/);
    assert.deepEqual(
      [before.length, await user.tasks("1"), await classification()],
      [1, before, postgres],
    );
  });

  it("follows its label, and returns with a rollback of the release", async () => {
    shop.write(compose({ deploy: { labels: { "skep.database": "false" } } }));
    assert.deepEqual(await databaseLines(deploy), ["    no longer counts as a database"]);
    assert.deepEqual(await classification(), { IsDatabase: false });
    await shop.skep("rollback");
    assert.deepEqual(await classification(), postgres);
  });

  it("does not reveal a stored variable in the plan", async () => {
    await shop.skep("env set --accept data:db PGDATA=/data/private7");
    shop.write(compose({}, "2"));
    assert.deepEqual(await databaseLines(`${deploy} --dry-run`), [
      "    database: postgres, data directory (hidden)",
    ]);
  });
});
