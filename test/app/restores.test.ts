import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { BackupStatusJson } from "../../src/api/wire/volume-backup.ts";
import { must } from "../../src/base/assert.ts";
import { getJson, skep } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { until } from "../support/until.ts";
import type { Moment } from "./customers.ts";
import { databaseVolume, untilDatabaseShows } from "./database-volume.ts";
import { cutPower, hostnameOf, othersThan, switchOn } from "./host-faults.ts";
import { Shop } from "./shop.ts";

/** The shop waits 5 s for its database. The rest is for the query itself. */
const harmlessPauseMs = 4_000;

describe("the shop, when it is backed up under load and restored", function () {
  this.timeout(300_000);
  let shop: Shop;

  const run = (by: TestDaemon, line: string) => skep(by, ...line.split(" "));

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    shop = await Shop.start();
    const { cluster, outside } = shop;
    await cluster.heartbeatEvery("2s");
    const password = join(outside.stateDir, "password");
    writeFileSync(password, randomUUID());
    await run(cluster.first, `secret create restic ${password}`);
    const folder = join(outside.stateDir, "repository");
    await run(cluster.first, `swarm repository set ${folder} --password-secret restic`);
  });
  after(async () => await shop?.destroy());

  /** Resolves with the moment before the backup, and with rows that were acknowledged after it. */
  async function backUp(): Promise<{ start: Moment; later: number[] }> {
    const start = shop.customers.now();
    await run(shop.cluster.first, "volume backup shop_data");
    const end = shop.customers.now();
    await shop.assertAllRows();
    const sent = new Set(shop.customers.rows("sent", { from: end }));
    return { start, later: shop.customers.rows("acknowledged").filter((row) => sent.has(row)) };
  }

  async function assertRestored(later: number[], at: readonly TestDaemon[]): Promise<void> {
    const stored = new Set(await shop.assertAllRows(at));
    assert.ok(later.length > 0 && !later.some((row) => stored.has(row)), "the backup's state");
  }

  it("loses only the rows after the backup", async () => {
    const { start, later } = await backUp();
    const { Last } = await getJson<BackupStatusJson>(
      shop.cluster.first,
      "/swarm/volumes/shop_data/backup",
    );
    const pauseMs = must(Last, "the backup").Pause / 1e6;
    // A stalled host may pause the database for up to `max-pause`. The shop then gives up on the orders that wait.
    const failures = shop.customers
      .failures(start)
      .filter((reason) => !(pauseMs > harmlessPauseMs && reason.endsWith("status 503")));
    assert.deepEqual(failures, [], `a backup with a pause of ${pauseMs} ms fails no order`);
    await run(shop.cluster.first, "volume restore shop_data");
    shop.giveUp(start, shop.customers.now());
    await assertRestored(later, shop.cluster.members);
    const { StaleCopies } = await databaseVolume(shop.cluster.first);
    assert.equal(StaleCopies.length, 1, "the replaced data is kept");
  });

  it("is restored elsewhere when its node is dead, and stays there when that returns with a stale copy", async () => {
    const { start, later } = await backUp();
    const dead = await shop.databaseNode();
    const others = othersThan(shop.cluster, dead);
    const heir = must(others[0], "another node");
    await cutPower(dead);
    await untilDatabaseShows(heir, /skep volume restore shop_data/);
    shop.giveUp(start, shop.customers.now());
    await run(heir, `volume restore --node ${hostnameOf(heir)} shop_data`);
    await assertRestored(later, others);

    await switchOn(dead);
    await until("the stale copy to be set aside", 120_000, async () => {
      const stale = (await databaseVolume(heir)).StaleCopies;
      const there = stale.filter(({ Hostname }) => Hostname === hostnameOf(dead));
      return there.length === 2 && there.every(({ Aside }) => Aside);
    });
    await run(heir, "service update --force shop_db");
    await assertRestored(later, shop.cluster.members);
    assert.equal(await shop.databaseNode(), heir);
  });
});
