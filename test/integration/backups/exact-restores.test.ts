import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, renameSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { describeFiles } from "../../support/volumes/awkward-files.ts";
import { nameOf } from "../../support/volumes/backup-cluster.ts";
import { canMount, mountLoopFileSystem } from "../../support/volumes/loop-file-system.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

// restic 0.14 keeps none of this by itself. It cannot even create the long link.
const addFragileFiles = `
import os
os.mkdir(b"caf\\xe9")
os.symlink(b"men\\xfc", b"caf\\xe9/link")
os.lchown(b"caf\\xe9/link", 5, 6)
os.setxattr(b"caf\\xe9/link", "trusted.note", b"value", follow_symlinks=False)
os.symlink(b"\\xe9" * 2000, "long")
open("file", "w").close()
os.setxattr("file", b"user.\\xe9", b"first")
os.setxattr("file", b"user.\\xe8", b"second")
os.mkfifo("pipe")
os.link("pipe", "pipe2")
os.utime("long", ns=(0, 10**18), follow_symlinks=False)
os.utime(".", ns=(0, 10**18))`;
const addLargeAttribute = `
import os
open("large", "w").write("rows")
os.setxattr("large", "user.large", bytes(9000))`;
const limit = /"large" has more extended attributes than ext4 can store/;

// The volumes are on Btrfs, and the only other node has ext4. Each case continues with what the one before has left.
describe("the backups of files that are hard to restore", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let home: TestDaemon;
  let repository: string;
  let files: string[];
  const dataOn = ({ host }: TestDaemon, volume: string) =>
    join(host.stateDir, "d/volumes", volume, "_data");
  const output = async (line: string) => (await cluster.first.skep(...line.split(" "))).stdout;
  const untilStatus = (pattern: RegExp) =>
    until(
      `the status ${pattern}`,
      150_000,
      async () => pattern.test(await output("status")),
      2_000,
    );

  before(async function () {
    if (!canMount("btrfs")) return this.skip();
    const kinds = ["btrfs", "ext4"] as ("btrfs" | "ext4")[];
    const prepare = async ({ host }: TestDaemon) => {
      mountLoopFileSystem(host, "d/volumes", { kind: must(kinds.pop(), "a kind"), sizeMiB: 1024 });
    };
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage], prepare });
    const { first } = cluster;
    home = must(cluster.workers[0], "a worker");
    repository = (await setQuickRepository(first)).folder;
    await skep(first, "node", "update", "--availability=pause", nameOf(first));
    for (const [name, script] of Object.entries({ odd: addFragileFiles, big: addLargeAttribute })) {
      await skep(
        first,
        ...["service", "create", `--name=${name}`, "--stop-grace-period=0s"],
        `--mount=src=${name},dst=/data,volume-label=skep.backup=@yearly,volume-label=skep.backup.restore-after=1m`,
        ...[scriptImage.tag, "sleep", "9999"],
      );
      execFileSync("python3", ["-c", script], { cwd: dataOn(home, name) });
      await skep(first, "volume", "backup", name);
    }
    await skep(first, "node", "update", "--availability=active", nameOf(first));
    files = describeFiles(dataOn(home, "odd"));
  });
  after(() => cluster?.destroy());

  it("says at once which backup cannot be restored exactly", async () => {
    assert.match(await output("volume backups big"), limit);
    assert.match(await output("volume backups odd"), /exactly on xfs: "long" has a longer link/);
    for (const text of [await output("status"), await output("swarm check")]) {
      assert.match(text, limit);
      assert.doesNotMatch(text, /volume odd.*exactly/);
    }
    await skep(cluster.first, "volume", "verify", "odd");
  });

  it("never takes a missing repository for a missing backup", async () => {
    renameSync(repository, `${repository}.away`);
    await untilStatus(/repository for backups is gone/);
    assert.match(await output("swarm check"), /last backup was made .* but the repository cannot/);
    assert.match(await output("volume ls --cluster"), /repository unreachable \(last good/);
    for (const command of ["backups", "restore"]) {
      const result = await cluster.first.skep("volume", command, "odd");
      assert.match(failed(command, result), /there is no repository at/);
    }
    await home.host.die();
    await untilStatus(/automatic restore has failed .*there is no repository/s);
    assert.doesNotMatch(await output("status"), /no (known )?backup|will not restore/);
  });

  it("restores them when the repository returns, and reports the one loss", async () => {
    const { first } = cluster;
    renameSync(`${repository}.away`, repository);
    for (const name of ["odd", "big"]) {
      await until(`volume ${name}`, 120_000, () => existsSync(dataOn(first, name)), 500);
      await cluster.converged(name, 1, { timeoutMs: 60_000 });
    }
    assert.deepEqual(describeFiles(dataOn(first, "odd")), files);
    const status = await output("status");
    assert.match(status, /volume big without all of its metadata.*"large" has lost its/s);
    assert.doesNotMatch(status, /volume odd without/);
  });
});
