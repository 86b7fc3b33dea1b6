import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { pairsOf } from "../../../src/platform/backups/model/snapshot-tags.ts";
import { parseSnapshots } from "../../../src/platform/backups/restic/output.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { nodesOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { BackedUpShop } from "../../support/volumes/backed-up-shop.ts";
import { plainRestic } from "../../support/volumes/repositories.ts";
import { changeByte } from "../../support/volumes/repository-damage.ts";

// Each case continues with what the one before has left.
describe("a backup whose completion marker restic cannot read", function () {
  this.timeout(900_000);
  const incomplete = /list of backups is incomplete, because restic cannot read snapshots\/\w{64}/;
  let shop: BackedUpShop;
  let worker: TestDaemon;
  let older: { id: string; data: Buffer };
  let latest: typeof older & { dataFile: string; markerFile: string; marker: Buffer };
  const attempt = (line: string, on = shop.cluster.first) => on.skep(...line.split(" "));
  const save = async () => ({ data: shop.write(1000), id: await shop.backUp() });

  /** Starts the daemon again without the copies of snapshots that it and restic have cached. */
  async function restartWithoutCaches(daemon: TestDaemon): Promise<void> {
    await daemon.stop();
    const cached = ["-type", "f", "-path", "*/cache/*/snapshots/*"];
    await runCommand("find", [join(daemon.host.stateDir, "d"), "-xdev", ...cached, "-delete"]);
    await daemon.start();
    const areReady = async () =>
      (await nodesOf(shop.cluster.first)).every(({ Status }) => Status.State === "ready");
    await until("all nodes", 120_000, () => areReady().catch(() => false), 500);
  }

  before(async () => {
    shop = new BackedUpShop(
      await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] }),
    );
    worker = must(shop.cluster.workers[0], "the volume's node");
    await shop.deploy(9);
    await shop.setRepository();
    older = await save();
    const saved = await save();
    // The next check, which would find the damage too, is a day away.
    const isChecked = async () => /check:.*no damage/.test(await shop.run("swarm repository show"));
    await until("the first check", 120_000, isChecked, 1_000);
    const flags = ["snapshots", "--json", "--no-lock"];
    const listed = parseSnapshots(await plainRestic(shop.repository, shop.passwordFile, ...flags));
    const { data, receipt } = must(pairsOf(listed).at(-1), "a backup");
    const fileOf = (id: string) => join(shop.repository, "snapshots", id);
    const markerFile = fileOf(receipt.id);
    latest = { ...saved, dataFile: fileOf(data.id), markerFile, marker: readFileSync(markerFile) };
    await shop.backups(); // Now the manager has cached the marker.
    changeByte(markerFile);
  });
  after(() => shop?.cluster.destroy());

  it("is not deleted by a node that applies the retention rule", async () => {
    await restartWithoutCaches(worker);
    const { stdout, stderr, exitCode } = await attempt("volume backup shop_db");
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout + stderr, incomplete);
    assert.ok(existsSync(latest.dataFile));
  });

  it("is a problem once the leader cannot read it, and stops no backup", async () => {
    await restartWithoutCaches(shop.cluster.first);
    await shop.untilStatus(/has unreadable snapshots.*repository show/s);
    assert.match(await shop.run("swarm repository show"), incomplete);
    await save();
    assert.ok(existsSync(latest.dataFile));
  });

  it("makes each command fail that would choose or show an older backup instead", async () => {
    const lines = [
      "volume restore shop_db",
      `volume restore shop_db --at=${new Date().toISOString()}`,
      "volume verify shop_db",
      `volume fetch shop_db file ${join(worker.host.stateDir, "fetched")}`,
      "volume backups",
      "volume backups shop_db",
    ];
    for (const line of lines) {
      const { exitCode, stderr } = await attempt(line);
      assert.notEqual(exitCode, 0, line);
      assert.match(stderr, incomplete, line);
    }
  });

  it("leaves the other backups to be listed and restored", async () => {
    const { stdout } = await attempt("volume backups -q shop_db");
    assert.deepEqual([stdout.includes(older.id), stdout.includes(latest.id)], [true, false]);
    assert.ok((await shop.restored(older.id)).equals(older.data));
    const { stdout: said } = await attempt(
      "volume restore shop_db --into=rescued --ignore-unreadable",
    );
    const last = stdout.trim().split("\n").at(-1);
    assert.ok(said.includes(`restoring backup ${last}`), said);
  });

  it("is whole again when the file is", async () => {
    await restartWithoutCaches(worker); // Its restic has cached the corrupt file.
    writeFileSync(latest.markerFile, latest.marker);
    await shop.untilStatus(/^(?![\s\S]*unreadable)/);
    assert.ok((await shop.restored(latest.id)).equals(latest.data));
  });

  it("makes the restore of a swarm ask for an ID, until the file is moved away", async () => {
    changeByte(latest.markerFile);
    await skep(worker, "swarm", "leave", "--force");
    await shop.cluster.first.stop();
    const restore = `swarm restore --repository=${shop.repository} --password-file=${shop.passwordFile}`;
    const address = `--advertise-addr=${worker.host.ip}`;
    assert.match((await attempt(`${restore} ${address}`, worker)).stderr, incomplete);
    const listed = await attempt(`${restore} --list`, worker);
    assert.match(listed.stderr, incomplete);
    const id = must(/^[\da-f]{8}/m.exec(listed.stdout)?.[0], "a backup of the swarm");
    await skep(worker, ...`${restore} ${address} --snapshot=${id}`.split(" "));
    const status = async () => (await attempt("status", worker)).stdout;
    await until("the problem", 240_000, async () => /unreadable/.test(await status()), 2_000);
    renameSync(latest.markerFile, join(worker.host.stateDir, "marker"));
    await until("its end", 240_000, async () => !/unreadable/.test(await status()), 2_000);
    await skep(worker, "volume", "backups", "shop_db");
  });
});
