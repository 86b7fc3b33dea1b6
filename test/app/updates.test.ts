import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { skep } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { currentDocker, withoutCurrentDocker } from "../support/programs/current-docker.ts";
import { hostnameOf } from "./host-faults.ts";
import { Shop } from "./shop.ts";

describe("the shop, when it is changed under load", function () {
  this.timeout(300_000);
  let shop: Shop;
  let home: TestDaemon;

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    shop = await Shop.start();
    home = await shop.databaseNode();
  });
  after(async () => await shop?.destroy());

  const run = (line: string) => skep(shop.cluster.first, ...line.split(" "));

  async function assertDataKept(): Promise<void> {
    await shop.assertAllRows();
    assert.equal(await shop.databaseNode(), home);
  }

  /** Asserts that the change brings this version, fails no order, and closes each websocket with a farewell. */
  async function assertSmooth(version: number, change: () => Promise<unknown>): Promise<void> {
    const from = shop.customers.now();
    await change();
    await shop.untilContainers("shop_web", 2);
    assert.equal(await shop.version(), version);
    await assertDataKept();
    assert.deepEqual(shop.customers.failures(from), []);
    assert.deepEqual([...new Set(shop.customers.closeCodes(from))], [1000]);
  }

  it("gets a new version with a migration, which is built on one node and deployed by `skep`", async () => {
    const migration = "ALTER TABLE orders ADD COLUMN note text;\n";
    writeFileSync(join(shop.folder, "web/migrations/002-notes.sql"), migration);
    await run(`build -t shop-web:3 --build-arg VERSION=3 ${shop.folder}/web`);
    await assertSmooth(3, () => shop.deploy({ version: 3 }));
    assert.match(await run("service logs shop_migrate"), /\| applying 002-notes.sql$/m);
  });

  it("is rolled back", async () => {
    await assertSmooth(1, () => run("service rollback shop_web"));
  });

  it("is updated by Docker CLI 29, its database too", async function () {
    const docker = await currentDocker();
    if (docker === undefined) {
      must(this.test, "the test").title += ` (${withoutCurrentDocker})`;
      return this.skip();
    }
    const update = async (flags: string): Promise<void> => {
      const args = `service update ${flags}`.split(" ");
      const { exitCode, stdout, stderr } = await docker(shop.cluster.first, ...args);
      assert.equal(exitCode, 0, stdout + stderr);
    };
    await assertSmooth(2, () => update("--image shop-web:2 shop_web"));
    await update("--env-add TZ=UTC shop_db");
    await assertDataKept();
  });

  it("keeps its rows when the database is rolled back or replaced", async () => {
    await run("service update --force shop_db");
    await assertDataKept();
    await run("service rollback shop_db");
    await assertDataKept();
  });

  it("keeps them when the database is scaled to 0, and its node gets busy meanwhile", async () => {
    await run("service scale -d shop_db=0");
    await shop.untilContainers("shop_db", 0);
    // A scheduler that did not know of the volume would now choose any other node.
    const onHome = `--constraint node.hostname==${hostnameOf(home)}`;
    await run(`service create -d --name busy --replicas 3 ${onHome} shop-redis:1`);
    await shop.cluster.converged("busy", 3);
    await run("service scale -d shop_db=1");
    await assertDataKept();
  });

  it("keeps them when the stack is removed and deployed again", async () => {
    await run("stack rm shop");
    await shop.deploy();
    await assertDataKept();
  });
});
