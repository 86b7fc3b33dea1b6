import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import { failed, skep } from "../support/cluster/test-cluster.ts";
import { FailoverShop, plugs } from "./failover-shop.ts";
import { hostnameOf } from "./host-faults.ts";

describe("the shop that fails over", function () {
  this.timeout(600_000);
  this.bail(true);
  let shop: FailoverShop;

  before(async function () {
    this.timeout(1_800_000);
    shop = await FailoverShop.start();
    await Promise.all([shop.whole(), shop.served()]);
  });

  after(() => shop?.destroy());

  for (const [name, plug] of Object.entries(plugs)) {
    for (const number of [1, 2, 3]) {
      it(`serves without a command and loses no order while host ${number} has no ${name}`, async () => {
        const node = must(shop.cluster.members[number - 1], "a node");
        await plug.pull(node);
        await shop.served();
        await plug.restore(node);
        await shop.whole();
        await shop.assertAllRows();
      });
    }
  }

  it("lets the primary's node be drained, and finds its data there afterwards", async () => {
    const { node } = must(await shop.primary(), "the primary");
    const drain = ["node", "drain", "--wait", hostnameOf(node)];
    const homes = () => skep(node, "volume", "ls", "--cluster", "--format={{.Name}} {{.Node}}");
    const before = await homes();
    assert.match(failed("drain", await node.skep(...drain)), /--stop-blocked/);
    await skep(node, ...drain, "--stop-blocked");
    assert.deepEqual(await shop.cluster.containersOf("shop_postgres", [node]), []);
    await shop.served();
    await skep(node, "node", "update", "--availability=active", hostnameOf(node));
    await shop.whole();
    assert.equal(await homes(), before);
    await shop.assertAllRows();
  });
});
