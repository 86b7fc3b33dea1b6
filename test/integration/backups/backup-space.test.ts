import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { stagingTag } from "../../../src/platform/backups/model/snapshot-tags.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { condaProgram } from "../../support/programs/conda-program.ts";
import { BackupNode, call } from "../../support/volumes/backup-node.ts";
import { canMount, type FileSystemKind } from "../../support/volumes/loop-file-system.ts";

let node: BackupNode;

const leaveFree = (mebibytes: number) =>
  `rm -f ../filler; sync -f .; fallocate -l $(($(df -k --output=avail . | tail -1) - ${mebibytes * 1024}))K ../filler`;
/** Changes a file's content, and nothing else that rsync or restic compare. */
const overwrite = (file: string) =>
  `touch -r ${file} t; head -c 9 /dev/urandom 1<> ${file}; touch -r t ${file}; rm t`;
const stagingSnapshots = async () =>
  (await node.restic.snapshots(node.access, [stagingTag], call)).length;

/** The volume has a table of 24 MiB under two names, and less than that is free. */
function withFullDisk(kind: FileSystemKind, findRestic: () => Promise<string | undefined>): void {
  let network: TestNetwork | undefined;
  before(async function () {
    const program = await findRestic();
    if (program === undefined || !canMount(kind)) return this.skip();
    network = await createHosts(1);
    node = new BackupNode(must(network.hosts[0], "a host"), kind, program);
    node.shell(`head -c 24M /dev/urandom > table; ln table a/table; ${leaveFree(20)}`);
    await node.createRepository();
    await node.settle();
  });
  after(() => network?.destroy());
}

const restics = {
  "this host's restic": async () => "restic",
  "restic 0.18": () => condaProgram("restic=0.18.1", "restic"),
};

// Each case continues with what the one before has left.
for (const [title, findRestic] of Object.entries(restics)) {
  describe(`a backup with ${title} on a nearly full ext4`, function () {
    this.timeout(300_000);
    withFullDisk("ext4", findRestic);
    describeSuccesses();
    describeFailures();
    describeFewInodes();
  });
}

function describeSuccesses(): void {
  it("uploads from the live volume, and leaves no staging snapshot", async () => {
    assert.equal(await node.backUpAndCompare(), node.fileCount());
    assert.deepEqual([node.restic.reusedLive, await stagingSnapshots()], [0, 0]);
  });

  it("copies a small change directly", async () => {
    node.shell("echo new > new");
    assert.equal(await node.backUpAndCompare(), node.fileCount() - 1);
    assert.equal(node.restic.reusedLive, undefined);
  });

  it("reads only the large file that has changed, although its size and mtime have not", async () => {
    await node.settle();
    await node.backUpAndCompare();
    node.shell(overwrite("table"));
    await node.settle();
    assert.equal(await node.backUpAndCompare(), node.fileCount());
    assert.equal(node.restic.reusedLive, node.fileCount() - 2);
  });

  it("sees folders that are swapped while restic reads their files, and swapped back", async () => {
    node.shell(`${overwrite("table")}; mkdir p q; echo x > p/f; echo y > q/f; touch -r p/f q/f`);
    await node.settle();
    const swap = "mv p r; mv q p; mv r q";
    await node.backUpAndCompare({ beforeLiveUpload: swap, afterLiveUpload: swap });
    assert.notEqual(node.restic.reusedLive, undefined);
  });

  it("sees the changes before, between and after the steps", async () => {
    node.shell(overwrite("table"));
    await node.settle();
    await node.backUpAndCompare({
      beforeLiveUpload: `${overwrite("large")}; rm empty`,
      afterLiveUpload: `${overwrite("owned")}; ${overwrite("large")}; mv deep deeper; mkdir empty`,
      beforePause: `${overwrite("one")}; mv b c`,
      afterPause: overwrite("table"),
    });
    await node.settle();
    await node.backUpAndCompare();
  });
}

function describeFewInodes(): void {
  it("needs no second inode for each file of a pre-upload", async () => {
    node.shell(`rm ../filler; mkdir many ../inodes; (cd many; seq 3000 | xargs touch)
      (cd ../inodes; seq $(($(df --output=iavail . | tail -1) - 4096 - 4600)) | xargs touch)
      ${overwrite("table")}; ${leaveFree(24)}`);
    await node.settle();
    await node.backUpAndCompare();
    assert.notEqual(node.restic.reusedLive, undefined);
  });
}

function describeFailures(): void {
  it("says what it needs if the large file keeps changing, and pauses nothing", async () => {
    node.shell(overwrite("table"));
    await assert.rejects(
      node.backUpAndCompare({ afterLiveUpload: overwrite("table"), beforePause: "exit 1" }),
      /needs 2\d\.?\d*MB .* but only .* files that change while it runs.*: free some space/,
    );
    assert.ok(node.scratchKiB() < 200);
    assert.equal(await stagingSnapshots(), 1);
  });

  it("builds on that attempt once the file is at rest", async () => {
    await node.settle();
    await node.backUpAndCompare();
    assert.deepEqual([node.restic.reusedLive, await stagingSnapshots()], [node.fileCount() - 2, 0]);
  });

  it("gives its space back when the disk fills up during the upload", async () => {
    node.shell("echo >> large");
    await assert.rejects(
      node.backUpAndCompare({ beforeUpload: leaveFree(1) }),
      /stopped, because the disk is nearly full .*: free some space/,
    );
    assert.ok(node.scratchKiB() < 200);
    node.shell(leaveFree(20));
    assert.ok((await node.backUpAndCompare()) > 0);
  });
}

for (const kind of ["xfs", "btrfs"] as const) {
  describe(`a backup on a nearly full ${kind}`, function () {
    this.timeout(300_000);
    withFullDisk(kind, restics["this host's restic"]);

    it("clones a large file that changes until the pause", async () => {
      for (let round = 0; round < 2; round += 1) {
        node.shell(overwrite("table"));
        await node.backUpAndCompare({
          beforePause: overwrite("table"),
          afterPause: overwrite("table"),
        });
        assert.equal(node.restic.reusedLive, undefined);
      }
    });

    it("clones it if it changes only after a pass has listed it", async () => {
      await node.settle();
      await node.backUpAndCompare();
      await node.backUpAndCompare({ inLivePass: "printf x 1<> table" });
    });

    it("clones it although a larger file has vanished", async () => {
      node.shell(`${overwrite("table")}; truncate -s 1G temporary`);
      await node.backUpAndCompare({ afterSurvey: "rm temporary", beforePause: overwrite("table") });
      assert.equal(node.restic.reusedLive, undefined);
    });

    it("gives a clone no ACL that its folder would pass on", async () => {
      node.shell("head -c 2M /dev/urandom > plain; mv plain deep/er");
      await node.settle();
      await node.backUpAndCompare();
    });
  });
}
