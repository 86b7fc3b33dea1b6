import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import { skep } from "../support/cluster/test-cluster.ts";
import { databaseVolume } from "./database-volume.ts";
import { hostnameOf, othersThan, shutDown, switchOn } from "./host-faults.ts";
import { Shop } from "./shop.ts";

describe("the shop, when its database moves under load", function () {
  this.timeout(300_000);
  let shop: Shop;

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    shop = await Shop.start();
  });
  after(async () => await shop?.destroy());

  const run = (line: string) => skep(shop.cluster.first, ...line.split(" "));

  it("keeps its rows through `volume move`, to another node and back", async () => {
    const first = await shop.databaseNode();
    const second = must(othersThan(shop.cluster, first)[0], "another node");
    for (const [from, to] of [
      [first, second],
      [second, first],
    ] as const) {
      await run(`volume move shop_data ${hostnameOf(to)}`);
      await shop.assertAllRows();
      assert.equal(await shop.databaseNode(), to);
      const { Hostname, StaleCopies } = await databaseVolume(to);
      assert.equal(Hostname, hostnameOf(to));
      assert.ok(StaleCopies.some((copy) => copy.Hostname === hostnameOf(from) && copy.Aside));
    }
  });

  it("keeps them when the database's node is drained, rebooted and made active again", async () => {
    const old = await shop.databaseNode();
    const others = othersThan(shop.cluster, old);
    await run(`node drain --wait ${hostnameOf(old)}`);
    await shutDown(old);
    await shop.assertAllRows(others);
    const home = await shop.databaseNode(others);
    await switchOn(old);
    await skep(home, "node", "update", "--availability", "active", hostnameOf(old));
    await shop.assertAllRows();
    assert.equal(await shop.databaseNode(), home);
  });

  it("keeps them when a new constraint sends the database elsewhere", async () => {
    const [to] = othersThan(shop.cluster, await shop.databaseNode());
    const name = hostnameOf(must(to, "another node"));
    await run(`service update --constraint-add node.hostname==${name} shop_db`);
    await shop.assertAllRows();
    assert.equal(await shop.databaseNode(), to);
  });
});
