import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { nameOf } from "../../support/volumes/backup-cluster.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

/** Longer than a lease of one minute lets its tasks live. */
const frozenMs = 55_000;
const writer = "echo >> /data/starts; while :; do echo >> /data/rows; sleep 0.1; done";

const fileOn = (node: TestDaemon, volume: string, file = "") =>
  join(node.host.stateDir, "d/volumes", volume, "_data", file);
const sizeOn = (node: TestDaemon, file: string) =>
  statSync(fileOn(node, "data", file), { throwIfNoEntry: false })?.size ?? 0;
const isWriting = async (node: TestDaemon) => {
  const before = sizeOn(node, "rows");
  await sleep(1_500);
  return sizeOn(node, "rows") > before;
};

// Each case continues with what the one before has left. Only "data" has a restore policy.
describe("the host of a volume whose node is down", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let first: TestDaemon;
  let second: TestDaemon;
  const volume = async (name = "data") =>
    must((await getJson<ClusterVolumeJson[]>(cluster.first, `/swarm/volumes/${name}`))[0], name);
  const untilDown = () =>
    until("the node is down", 90_000, async () => (await volume()).State === "unreachable", 1_000);
  const twin = () => join(first.host.stateDir, "twin");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage] });
    [first, second] = cluster.workers as [TestDaemon, TestDaemon];
    const manager = cluster.first;
    for (const node of [manager, second])
      await skep(manager, "node", "update", "--availability=pause", nameOf(node));
    await setQuickRepository(manager);
    const create = (name: string, labels: string, script: string) =>
      skep(
        manager,
        ...["service", "create", `--name=${name}`, `--mount=src=${name},dst=/data${labels}`],
        ...[scriptImage.tag, "sh", "-c", script],
      );
    await create(
      "data",
      ",volume-label=skep.backup=@yearly,volume-label=skep.backup.restore-after=1m",
      writer,
    );
    for (const name of ["quiet", "unchanged"]) {
      await create(name, "", "exec sleep 3600");
      mkdirSync(fileOn(first, name, "base"));
      writeFileSync(fileOn(first, name, "base/täble"), randomBytes(3 * 2 ** 20));
      writeFileSync(fileOn(first, name, "base.conf"), "");
      execFileSync("mkfifo", [fileOn(first, name, "pipe")]);
      linkSync(fileOn(first, name, "base/täble"), fileOn(first, name, "link"));
      writeFileSync(fileOn(first, name, "wal"), "begin ");
    }
    // After a commit with fdatasync and a power cut, a file has new bytes, but its old size and times.
    execFileSync("cp", ["-a", fileOn(first, "quiet"), twin()]);
    writeFileSync(join(twin(), "wal"), "commit");
    for (const name of ["data", "quiet", "unchanged"])
      await skep(manager, "volume", "backup", name);
    await skep(manager, "node", "update", "--availability=active", nameOf(second));
    const mark = join(manager.host.stateDir, "d/swarm/manager-alive.json");
    await until("the manager knows of the lease", 60_000, () => existsSync(mark));
  });
  after(() => cluster?.destroy());

  it("keeps its volumes while it answers, and its database when its frozen daemon resumes", async () => {
    first.signal("SIGSTOP");
    const frozen = sleep(frozenMs);
    await untilDown();
    for (const args of [
      ["restore", "--all"],
      ["use", "--empty", "quiet", nameOf(second)],
    ]) {
      const result = await cluster.first.skep("volume", ...args);
      assert.match(failed(args.join(" "), result), /still answers.*--give-up-host/s);
    }
    await frozen;
    first.signal("SIGCONT");
    await cluster.converged("data", 1, { timeoutMs: 60_000 });
    await sleep(17_000); // An unconfirmed lease would be enforced in this time.
    assert.ok(await isWriting(first));
    assert.equal(sizeOn(first, "starts"), 1);
  });

  it("is not replaced while only its daemon is stopped", async () => {
    await first.stop();
    await untilDown();
    const result = await cluster.first.skep("volume", "restore", "--all");
    assert.match(failed("the restore", result), /volume data is not replaced.*still answers/s);
    assert.deepEqual([(await volume()).Transfer, await isWriting(first)], [undefined, true]);
  });

  it("is replaced once it is off, but not before its lease has expired", async () => {
    await first.host.die();
    const diedAtMs = Date.now();
    const isSilent = async () => {
      const notes = [(await volume()).Note, (await volume("quiet")).Note];
      return !/answers/.test(notes.join());
    };
    await until("the host is silent", 60_000, isSilent, 1_000);
    const restore = skep(cluster.first, "volume", "restore", "--all");
    const waits = async () => /until the lease of node \S+ has expired/.test((await volume()).Note);
    await until("the restore waits", 50_000, waits, 1_000);
    await until(
      "the switch",
      120_000,
      async () => (await volume()).Hostname === nameOf(second),
      1_000,
    );
    // The host last answered a probe a few seconds before it died.
    assert.ok(Date.now() - diedAtMs > 50_000);
    await restore;
    assert.ok(await isWriting(second));
  });

  it("keeps a commit that no file time shows, and only an equal copy is pruned", async () => {
    renameSync(fileOn(first, "quiet"), join(first.host.stateDir, "before"));
    renameSync(twin(), fileOn(first, "quiet"));
    const copyOf = async (name: string) => must((await volume(name)).StaleCopies[0], name).ID;
    const [quiet, unchanged] = [await copyOf("quiet"), await copyOf("unchanged")];
    await first.host.boot();
    await first.start();
    const isCompared = async () => {
      const { stdout } = await cluster.first.skep("status");
      return stdout.match(/ has newer writes/g)?.length === 2 && !/may have newer/.test(stdout);
    };
    await until("the comparisons", 120_000, isCompared, 2_000);
    const { stderr } = await cluster.first.skep("volume", "prune", "--cluster", "-af");
    assert.match(stderr, /copy of volume quiet on \S+ is kept/);
    const folderOf = (id: string) => join(first.host.stateDir, "d/volumes/.copies", id, "_data");
    await until("the equal copy is deleted", 30_000, () => !existsSync(folderOf(unchanged)));
    assert.equal(readFileSync(join(folderOf(quiet), "wal"), "utf8"), "commit");
  });

  it("can be given up, and then writes nothing once its frozen daemon resumes behind a broken link", async () => {
    second.signal("SIGSTOP");
    const frozen = sleep(frozenMs);
    await untilDown();
    await skep(
      cluster.first,
      "volume",
      "restore",
      "--give-up-host",
      `--node=${nameOf(first)}`,
      "data",
    );
    assert.equal((await volume()).Hostname, nameOf(first));
    await second.host.partition();
    await frozen;
    second.signal("SIGCONT");
    await until("the old task stands still", 8_000, async () => !(await isWriting(second)));
    const rows = sizeOn(second, "rows");
    await sleep(22_000); // The task is killed, and its cgroup thawed, in this time.
    assert.equal(sizeOn(second, "rows"), rows);
  });
});
