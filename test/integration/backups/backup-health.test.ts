import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { BackedUpShop } from "../../support/volumes/backed-up-shop.ts";
import { plainRestic } from "../../support/volumes/repositories.ts";
import { changeByte, packsOf } from "../../support/volumes/repository-damage.ts";

// Each case continues with what the one before has left.
describe("a repository that loses data", function () {
  this.timeout(900_000);
  const fine = /No problems found/;
  let shop: BackedUpShop;
  const repository = (...args: string[]) => shop.cluster.first.skep("swarm", "repository", ...args);
  /** Makes a backup of new data, and returns the pack that has it. */
  const saveNew = async () => {
    const before = packsOf(shop.repository);
    const data = shop.write(400_000);
    const id = await shop.backUp();
    return {
      data,
      id,
      pack: must(
        packsOf(shop.repository).find((pack) => !before.includes(pack)),
        "a pack",
      ),
    };
  };

  before(async () => {
    shop = new BackedUpShop(await TestCluster.create({ managers: 1, images: [scriptImage] }));
    await shop.deploy(9);
  });
  after(() => shop?.cluster.destroy());

  it("is missed before the first backup is due", async () => {
    await shop.untilStatus(/backup of volume shop_db cannot be made.*no repository/s);
    await shop.setRepository();
    await shop.untilStatus(fine);
    const isChecked = async () => /Last check:.*no damage/.test((await repository("show")).stdout);
    await until("a check that nobody has asked for", 120_000, isChecked, 1_000);
  });

  it("gets a lost pack back from the volume", async () => {
    const { data, id, pack } = await saveNew();
    rmSync(pack);
    assert.match(await shop.run("swarm repository check"), /is sound/);
    assert.ok((await shop.restored(id)).equals(data));
  });

  it("stays a problem until the steps that Skep names have been taken", async () => {
    const { id, pack } = await saveNew();
    const data = shop.write(400_000);
    changeByte(pack);
    const checked = await repository("check");
    assert.equal(checked.exitCode, 1);
    assert.match(checked.stdout, new RegExp(`${pack.slice(-72)}\\n.*repository repair"`));
    const repaired = await repository("repair");
    assert.match(
      repaired.stdout,
      new RegExp(`again:\\n +${id} .* volume shop_db\\n.*repair --forget`),
    );
    await shop.untilStatus(/repository for backups is damaged/);
    assert.match(await shop.run("swarm repository repair --forget"), /is sound/);
    await shop.untilStatus(fine);
    assert.ok((await shop.restored()).equals(data));
    await plainRestic(shop.repository, shop.passwordFile, "check", "--read-data", "--no-lock");
  });

  it("gets new backups when its snapshots were removed", async () => {
    const folder = join(shop.repository, "snapshots");
    for (const name of readdirSync(folder)) rmSync(join(folder, name));
    await until("a backup", 240_000, async () => (await shop.backups()).length > 0, 5_000);
    await shop.untilStatus(fine);
    const listed = () => plainRestic(shop.repository, shop.passwordFile, "snapshots", "--no-lock");
    await until("a backup of the swarm", 120_000, async () => /skep-cluster/.test(await listed()));
  });

  it("shows no backups once it was replaced, and gets new ones when it is set again", async () => {
    const data = shop.write(1000);
    rmSync(shop.repository, { recursive: true });
    await plainRestic(shop.repository, shop.passwordFile, "init");
    assert.equal((await repository("check")).exitCode, 1);
    await shop.untilStatus(/is gone or was replaced.*repository set/s);
    assert.match(
      await shop.run("volume ls --cluster --format={{.LastBackup}}"),
      /^repository unreachable .*ago/,
    );
    await shop.run("swarm repository set");
    await until("a backup", 240_000, async () => (await shop.backups()).length > 0, 2_000);
    await shop.untilStatus(fine);
    assert.ok((await shop.restored()).equals(data));
  });
});
