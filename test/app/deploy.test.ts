import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DeployProject } from "../support/deploy-project.ts";
import { sorted, TestCluster } from "../support/test-cluster.ts";
import { Shop } from "./shop.ts";
import { loadShopImages } from "./shop-images.ts";

const deploy = "deploy -f compose.yaml -f build.yaml";

describe("the shop with `skep deploy`", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: Shop;
  let project: DeployProject;

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    cluster = await TestCluster.create({ managers: 1 });
    await loadShopImages(cluster.members);
    shop = await Shop.on(cluster);
    project = new DeployProject(
      cluster.first,
      "shop",
      { "build.yaml": "services: { web: { build: web } }" },
      shop.folder,
    );
    await project.skep(deploy);
    await shop.open();
  });
  after(async () => await (shop ?? cluster)?.destroy());

  async function assertSmooth(version: number, change: () => Promise<unknown>): Promise<void> {
    const databases = async () =>
      sorted((await cluster.containersOf("shop_db")).map(({ id }) => id));
    const [from, before] = [shop.customers.now(), await databases()];
    await change();
    assert.equal(await shop.version(), version);
    await shop.assertAllRows();
    assert.deepEqual(shop.customers.failures(from), []);
    assert.deepEqual(await databases(), before);
  }

  it("gets a changed line and a migration under load", async () => {
    const server = readFileSync(join(shop.folder, "web/server.py"), "utf8");
    project.write({
      "web/server.py": server.replace('os.environ["SHOP_VERSION"]', '"7"'),
      "web/migrations/002-notes.sql": "ALTER TABLE orders ADD COLUMN note text;\n",
    });
    await assertSmooth(7, () => project.skep(deploy));
    assert.match(await project.skep("service logs shop_migrate"), /applying 002-notes.sql/);
  });

  it("goes on serving when a migration fails", async () => {
    project.write({ "web/migrations/003-wrong.sql": "ALTER TABLE odrers DROP COLUMN note;\n" });
    await assertSmooth(7, async () => {
      assert.match(
        await project.skep(deploy, 1),
        /relation "odrers" does not exist\n.*release 2 is serving/,
      );
    });
  });

  it("is rolled back, with all its rows", async () => {
    await assertSmooth(1, () => project.skep("stack rollback"));
  });
});
