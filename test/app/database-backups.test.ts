import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { runCommand } from "../../src/base/command.ts";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import { until } from "../support/until.ts";
import { BackedUpPostgres } from "./backed-up-postgres.ts";
import { shopArchive } from "./shop-images.ts";

/** The leader applies the retention once a minute, and shows nothing if it removes nothing. */
const expiryMs = 80_000;

// Each case continues with what the one before has left.
describe("the backups of PostgreSQL with keep: daily=7 weekly=4", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let db: BackedUpPostgres;
  const parentOf = async (id: string): Promise<string | undefined> => {
    const flags = ["--no-cache", "--no-lock", "-r", db.at("repository"), "-p", db.at("password")];
    const { stdout } = await runCommand("restic", [...flags, "snapshots", "--json", id]);
    return JSON.parse(stdout)[0].parent?.slice(0, 8);
  };

  before(async () => {
    await shopArchive();
    cluster = await TestCluster.create({ managers: 1 });
    db = new BackedUpPostgres(cluster.first);
    await db.deploy();
    await db.setRepository();
  });
  after(() => cluster?.destroy());

  it("bring the rows back after a bad DELETE and another backup", async () => {
    const first = await db.backUp();
    await db.sql("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id");
    const good = await db.backUp();
    assert.equal(await parentOf(good), first);
    await db.sql("DELETE FROM orders");
    await db.backUp();
    await sleep(expiryMs);
    await db.run(`volume restore shop_data --at=${good}`);
    await db.ready();
    assert.equal(await db.sql("SELECT count(*) FROM orders"), "1000");
  });

  it("read all files after a restore, but not after a crash of the daemon", async () => {
    const afterRestore = await db.backUp();
    assert.equal(await parentOf(afterRestore), undefined);
    await cluster.first.stop("SIGKILL");
    await cluster.first.start();
    await db.ready();
    assert.equal(await parentOf(await db.backUp()), afterRestore);
  });

  it("leave nothing on the node when the volume's data is given up", async () => {
    const baselines = () => readdirSync(db.at("d/volumes/.backup-baselines")).length;
    assert.equal(baselines(), 1);
    await db.run("volume use shop_data h1 --empty");
    await until("the placeholders are gone", 30_000, () => baselines() === 0);
  });
});
