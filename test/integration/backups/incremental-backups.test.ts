import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { backupsAmong } from "../../../src/platform/backups/model/backup-series.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { condaProgram } from "../../support/programs/conda-program.ts";
import { BackupNode, call } from "../../support/volumes/backup-node.ts";
import { canMount } from "../../support/volumes/loop-file-system.ts";
import { packsOf } from "../../support/volumes/repository-damage.ts";

const swapFolders = "mv a c; mv b a; mv c b";
const mapWriter = `
import mmap, os, sys
page = mmap.mmap(os.open("large", os.O_RDWR), 4096)
for line in sys.stdin: page[:16] = os.urandom(16); print(flush=True)`;

const setups = [
  ["this host's restic", async () => "restic", "ext4"],
  ["restic 0.18", () => condaProgram("restic=0.18.1", "restic"), "xfs"],
  ["this host's restic", async () => "restic", "btrfs"],
] as const;

let node: BackupNode;

// Each case continues with what the one before has left.
for (const [title, findRestic, kind] of setups) {
  describe(`an incremental backup with ${title} on ${kind}`, function () {
    this.timeout(300_000);
    let network: TestNetwork | undefined;

    before(async function () {
      const program = await findRestic();
      if (program === undefined || !canMount(kind)) return this.skip();
      network = await createHosts(1);
      node = new BackupNode(must(network.hosts[0], "a host"), kind, program);
      await node.createRepository();
      await node.settle();
      assert.equal(await node.backUpAndCompare(), 0);
    });
    after(() => network?.destroy());
    describeChanges();
    describeInterruptions();
    describeFaults();
  });
}

function describeChanges(): void {
  it("reuses all files, retains no content, and records the whole size", async () => {
    assert.equal(await node.backUpAndCompare(), node.fileCount());
    assert.ok(node.scratchKiB() < 200);
    const last = must(
      backupsAmong(await node.restic.snapshots(node.access, [], call), node.access).at(-1),
      "a backup",
    );
    assert.ok(Math.min(last.diskBytes, last.sizeBytes) > 4 * 2 ** 20);
  });

  const changes = {
    "content with the same size and mtime":
      "echo c > a/file; touch -r b/file a/file; touch -r one t; printf LINKED > one; touch -r t one",
    "renames, links and modes": "mv large moved; mv deep deeper; ln owned second; chmod 600 shared",
    "a renamed folder with a name of a linked file": "mv deeper/er deeper/est",
    "removals and other types":
      "mv moved large; rm second empty; mkdir empty; rm -r deeper; echo > deeper",
  };
  for (const [name, script] of Object.entries(changes)) {
    it(`sees ${name}`, async () => {
      node.shell(script);
      await node.settle();
      assert.ok((await node.backUpAndCompare()) > 0);
    });
  }

  it("sees folders that are swapped only during the pause, and no later write", async () => {
    assert.ok(
      (await node.backUpAndCompare({
        beforePause: swapFolders,
        afterPause: `${swapFolders}; echo >> large`,
      })) > 0,
    );
    assert.ok((await node.backUpAndCompare()) > 0);
  });

  it("sees folders that are swapped while rsync copies their files, and swapped back", async () => {
    node.shell("echo x > a/file; echo y > b/file; touch -r a/file b/file");
    await node.settle();
    await node.backUpAndCompare({ inLivePass: swapFolders, beforePause: swapFolders });
    assert.ok((await node.backUpAndCompare()) > 0);
  });

  it("sees repeated writes to one mapped page", async () => {
    const writer = spawn("python3", ["-c", mapWriter], { cwd: node.at("disk/data") });
    const ended = once(writer, "exit");
    try {
      for (let round = 0; round < 2; round += 1) {
        writer.stdin.write("\n");
        await once(writer.stdout, "data");
        await node.settle();
        assert.ok((await node.backUpAndCompare()) > 0);
      }
    } finally {
      writer.stdin.end();
      await ended;
    }
  });
}

function describeInterruptions(): void {
  it("reuses all files after a restart", async () => {
    await node.backUpAndCompare();
    await node.restart();
    assert.equal(await node.backUpAndCompare(), node.fileCount());
  });

  it("frees the copies of a failed backup, and reuses the other files next time", async () => {
    node.shell("echo >> large; echo >> one; ln one another");
    await assert.rejects(node.backUpAndCompare({ afterPause: "exit 1" }));
    assert.ok(node.scratchKiB() < 200);
    assert.equal(await node.backUpAndCompare(), node.fileCount() - 3);
  });

  it("does the same with the copies that a crash has left", async () => {
    await node.settle();
    await node.backUpAndCompare();
    node.shell("touch -r large t; printf crash 1<> large; touch -r t large; rm t");
    await node.settle();
    await assert.rejects(
      node.backUpAndCompare({ beforeUpload: "mv ../.backup/copy ../crashed; exit 1" }),
    );
    node.shell("mv ../crashed ../.backup/copy");
    await node.restart();
    assert.ok(node.scratchKiB() < 200);
    assert.equal(await node.backUpAndCompare(), node.fileCount() - 1);
  });
}

function describeFaults(): void {
  const faults: Record<string, () => unknown> = {
    "the parent was removed": () => node.restic.forget(node.access, [node.lastBackupId], call),
    "the repository was replaced": () => node.createRepository(),
    "the repository has lost data": () => {
      rmSync(must(packsOf(node.access.location)[0], "a pack"));
      return node.restic.maintenance.rebuildIndex(node.access, call);
    },
    "restic has saved a placeholder's zeros": () =>
      node.shell(`cd ../.backup-baselines/*; cp -a _data/large new; mv new _data/large
        ln _data/large passes/pins/$(stat -c %i _data/large); find passes/pins -type f -printf '%f\\0' | LC_ALL=C sort -z > passes/pinned`),
    "the host has booted again": () => {
      node.shell(`sed -i 's/"bootId":"/&x/' ../.backup-baselines/copy/baseline.json`);
      return node.restart();
    },
    "a full disk has taken the placeholders' space": async () => {
      node.shell("fallocate -l $(($(df -k --output=avail . | tail -1) - 8000))K ../filler");
      await node.baselines.sweep();
      assert.equal(node.shell("rm ../filler; ls ../.backup-baselines"), "");
    },
  };
  for (const [name, cause] of Object.entries(faults)) {
    it(`reads everything after ${name}`, async () => {
      await cause();
      assert.equal(await node.backUpAndCompare(), 0);
    });
  }
}
