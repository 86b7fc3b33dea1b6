import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { shiftedClock } from "../../support/cluster/shifted-clock.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { BackedUpShop } from "../../support/volumes/backed-up-shop.ts";

// Each case continues with what the one before has left.
describe("the expiry of a volume that keeps one backup", function () {
  this.timeout(600_000);
  let shop: BackedUpShop;
  const held: string[] = [];
  const onlyLeft = (id: string) => {
    const want = [...held, id].join();
    return until(
      `only ${want}`,
      240_000,
      async () => (await shop.backupIds()).join() === want,
      5_000,
    );
  };

  before(async () => {
    shop = new BackedUpShop(
      await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage] }),
    );
    await shop.deploy();
    await shop.setRepository();
    shop.write(1000);
    await shop.backUp();
  });
  after(() => shop?.cluster.destroy());

  it("follows later if another upload has the lock", async () => {
    const args = [
      "--no-cache",
      "-r",
      shop.repository,
      "-p",
      shop.passwordFile,
      "backup",
      "--stdin",
    ];
    const upload = spawn("restic", args, { stdio: ["pipe", "ignore", "ignore"] });
    const ended = once(upload, "exit");
    await until("a lock", 60_000, () => readdirSync(join(shop.repository, "locks")).length > 0);
    const [id, ids] = [await shop.backUp(), await shop.backupIds()];
    upload.stdin.end("data");
    await ended;
    assert.equal(ids.length, 2);
    await onlyLeft(id);
  });

  it("spares the last backup before a wipe", async () => {
    held.push(...(await shop.backupIds()).slice(-1));
    shop.write(10);
    await onlyLeft(await shop.backUp());
    assert.match(
      await shop.run("volume backups shop_db"),
      new RegExp(`${held[0]} is kept at least until`),
    );
  });

  it("spares the last backup before a replacement, although the new data is larger", async () => {
    held.push(...(await shop.backupIds()).slice(-1));
    await shop.run("volume use shop_db h3 --empty");
    shop.write(5000);
    await onlyLeft(await shop.backUp());
  });

  it("is not misled by a node whose clock is 40 days ahead", async () => {
    const worker = must(shop.cluster.workers[1], "the volume's node");
    const setClock = await restartWithClock(worker);
    await shop.backUp();
    setClock(40);
    await shop.untilStatus(/clock of node h3 is .* ahead/);
    await onlyLeft(await shop.backUp());
    for (const { Time } of await shop.backups())
      assert.ok(Date.parse(Time) < Date.now() + 60_000, Time);
    setClock(0);
    const data = shop.write(5000);
    await onlyLeft(await shop.backUp());
    assert.ok((await shop.restored()).equals(data));
  });

  it("ends no hold when all clocks jump 40 days ahead, nor after the swarm's clock is reset", async () => {
    held.push(...(await shop.backupIds()).slice(-1)); // The restore has replaced the data.
    await onlyLeft(await shop.backUp());
    const setters: ((days: number) => void)[] = [];
    for (const daemon of shop.cluster.members) setters.push(await restartWithClock(daemon));
    // The third clock is reported as wrong as soon as the other two have become the agreed time.
    for (const setClock of setters.slice(0, 2)) setClock(40);
    await shop.untilStatus(/clock of node h3 is .* behind/);
    for (const setClock of setters) setClock(40);
    await shop.untilStatus(/No problems/);
    await onlyLeft(await shop.backUp());
    for (const setClock of setters) setClock(0);
    await shop.untilStatus(/^(?![\s\S]*clock of node)[\s\S]*skep swarm reset-clock/);
    await shop.run("swarm reset-clock");
    const data = shop.write(5000);
    await onlyLeft(await shop.backUp());
    assert.ok((await shop.restored()).equals(data));
  });
});

/** Returns a function that puts the daemon's clock days ahead. */
async function restartWithClock(daemon: TestDaemon): Promise<(days: number) => void> {
  const clock = shiftedClock(daemon.host);
  await daemon.stop();
  await daemon.start(clock.prefix);
  return (days) => clock.setOffset(days * 86_400_000);
}
