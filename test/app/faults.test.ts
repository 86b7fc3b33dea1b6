import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { untilDatabaseShows } from "./database-volume.ts";
import { cutPower, hostnameOf, othersThan, switchOn } from "./host-faults.ts";
import { Shop } from "./shop.ts";

describe("the shop, when hosts fail under load", function () {
  this.timeout(300_000);
  let shop: Shop;
  let home: TestDaemon;
  let others: TestDaemon[];

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    shop = await Shop.start();
    // The leader then gives a silent node up after a few seconds.
    await shop.cluster.heartbeatEvery("2s");
    home = await shop.databaseNode();
    others = othersThan(shop.cluster, home);
  });
  after(async () => await shop?.destroy());

  /** Asserts that the database waits for its node, that the user is told why, and that it starts nowhere else. */
  async function assertWaiting(): Promise<void> {
    const why = new RegExp(`volume shop_data .*node ${hostnameOf(home)}.*skep volume use`);
    assert.match(await untilDatabaseShows(must(others[0], "a node"), why), /Pending/);
    assert.deepEqual(await shop.cluster.containersOf("shop_db", others), []);
  }

  async function assertDataKept(): Promise<void> {
    await shop.assertAllRows();
    assert.equal(await shop.databaseNode(), home);
  }

  it("keeps its rows when all hosts lose power, and the database's comes back last", async () => {
    await Promise.all(shop.cluster.members.map(cutPower));
    await Promise.all(others.map(switchOn));
    await assertWaiting();
    await switchOn(home);
    await assertDataKept();
  });
});
