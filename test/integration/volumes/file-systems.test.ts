import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { condaProgram } from "../../support/programs/conda-program.ts";
import { changeVersion } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";
import { describeFiles, makeAwkwardFiles } from "../../support/volumes/awkward-files.ts";
import { nameOf } from "../../support/volumes/backup-cluster.ts";
import {
  canMount,
  type FileSystemKind,
  mountLoopFileSystem,
} from "../../support/volumes/loop-file-system.ts";

// The manager is first.
const kinds = ["btrfs", "ext4", "xfs"] as const;
const addLargeAttribute = "setfattr -n user.large -v $(printf %09000d 0) attributes";
const removeLargeAttribute = "setfattr -x user.large attributes";

let cluster: TestCluster;
const nodeWith = (kind: FileSystemKind) => must(cluster.daemons[kinds.indexOf(kind)], kind);
const dataOn = (kind: FileSystemKind, volume = "data") =>
  join(nodeWith(kind).host.stateDir, "d/volumes", volume, "_data");
const shell = (kind: FileSystemKind, script: string) =>
  execFileSync("sh", ["-ec", script], { cwd: dataOn(kind) });
const programsOf = ({ host }: TestDaemon) => join(host.stateDir, "programs");
const moveTo = (kind: FileSystemKind) => ["volume", "move", "data", nameOf(nodeWith(kind))];
const restoreOn = (kind: FileSystemKind) => [
  ...["volume", "restore", "data", "--into=restored", "--yes", `--node=${nameOf(nodeWith(kind))}`],
];

/** Omits the attributes of XFS and Btrfs, which must not be on other file systems. */
function filesOn(kind: FileSystemKind, volume = "data"): string[] {
  const cwd = dataOn(kind, volume);
  if (kind !== "xfs")
    assert.equal(String(execFileSync("getfattr", ["-hRm", "SGI_ACL", "."], { cwd })), "");
  const own = / \('(btrfs\.|trusted\.SGI_ACL_)\w+', b('[^']*'|"[^"]*")\)/g;
  return describeFiles(cwd).map((line) => line.replaceAll(own, ""));
}

async function assertValidOn(kind: FileSystemKind, files: readonly string[]): Promise<void> {
  await until(`the volume on ${kind}`, 60_000, async () => {
    const [volume] = await getJson<ClusterVolumeJson[]>(cluster.first, "/swarm/volumes/data");
    return volume?.State === "ready" && volume.Hostname === nameOf(nodeWith(kind));
  });
  assert.deepEqual(filesOn(kind), files);
}

/** Repeats a command that is refused while a restarted node reconnects. Returns its stderr. */
async function whenAccepted(...args: string[]): Promise<string> {
  const run = async () => {
    const result = await cluster.first.skep(...args);
    return result.exitCode === 0 && result;
  };
  return (await until(`skep ${args.join(" ")}`, 90_000, run, 1_000)).stderr;
}

async function createCluster(): Promise<void> {
  const unmounted = [...kinds];
  const prepare = async (daemon: TestDaemon) => {
    const kind = must(unmounted.shift(), "a file system");
    const folder = mountLoopFileSystem(daemon.host, "d/volumes", { kind, sizeMiB: 1024 });
    // No copy may inherit this.
    execFileSync("setfacl", ["-dm", "u:77:rwx", folder]);
    mkdirSync(programsOf(daemon));
    daemon.prefix = ["env", `PATH=${programsOf(daemon)}:${process.env["PATH"]}`];
  };
  cluster = await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage], prepare });
  const { first } = cluster;
  const password = join(first.host.stateDir, "password");
  writeFileSync(password, "password");
  await skep(first, "secret", "create", "restic", password);
  const repository = join(first.host.stateDir, "repository");
  await skep(first, "swarm", "repository", "set", repository, "--password-secret=restic");
  await skep(
    first,
    ...["service", "create", "--name=app", "--mount=src=data,dst=/data", "--stop-grace-period=0s"],
    ...[`--constraint=node.hostname==${nameOf(first)}`, scriptImage.tag, "sleep", "9999"],
  );
  await skep(first, "service", "update", `--constraint-rm=node.hostname==${nameOf(first)}`, "app");
  shell("btrfs", "setfacl -bk .");
  makeAwkwardFiles(dataOn("btrfs"));
  // restic saves no sockets, and 0.14 restores no holes.
  shell("btrfs", "rm socket holes; setfacl -m u:5:r attributes; setfacl -dm u:6:rx deep");
  shell("btrfs", "setfattr -n btrfs.compression -v zstd deep owned");
}

describe("a volume between ext4, XFS and Btrfs", function () {
  this.timeout(300_000);
  let files: string[];

  before(async function () {
    if (!kinds.every(canMount)) return this.skip();
    await createCluster();
    files = filesOn("btrfs");
  });
  after(() => cluster?.destroy());

  // Each case continues with the volume where the one before has left it.
  it("keeps everything in a move in each direction", async () => {
    for (const kind of ["ext4", "xfs", "btrfs", "xfs", "ext4", "btrfs", "xfs"] as const) {
      await skep(cluster.first, ...moveTo(kind));
      await assertValidOn(kind, files);
    }
  });

  it("stays if an attribute is too large for the target", async () => {
    shell("xfs", addLargeAttribute);
    assert.match(
      failed("the move", await cluster.first.skep(...moveTo("ext4"))),
      /attributes" would lose its extended attribute user.large/,
    );
    shell("xfs", removeLargeAttribute);
    await assertValidOn("xfs", files);
  });

  it("stays if rsync skips an attribute and reports success", async () => {
    const wrapper = join(programsOf(nodeWith("ext4")), "rsync");
    const script = `#!/bin/sh\nexec /usr/bin/rsync --filter='-x user.colour' "$@"\n`;
    writeFileSync(wrapper, script, { mode: 0o755 });
    assert.match(
      failed("the move", await cluster.first.skep(...moveTo("ext4"))),
      /differs from the source: "attributes" has lost its extended attribute user.colour/,
    );
    rmSync(wrapper);
    await assertValidOn("xfs", files);
  });

  it("keeps the attributes of rsync --fake-super, and restores linked symlinks and devices", async () => {
    shell("xfs", "mkdir more; cd more; touch file; setfattr -n user.rsync.%stat -v 1 file");
    shell("xfs", "cd more; ln -s file a; ln -P a b; mknod c c 0 0; ln c d");
    await skep(cluster.first, ...moveTo("ext4"));
    await skep(cluster.first, "volume", "backup", "data");
    await skep(cluster.first, ...restoreOn("ext4"));
    assert.ok(filesOn("ext4", "restored").some((line) => line.includes("user.rsync.%stat")));
    shell("ext4", "rm -r more");
    await skep(cluster.first, ...moveTo("xfs"));
  });

  describeRestores("this host's restic", () => files);
  describeRestores("restic 0.18", () => files, "restic=0.18.1");

  describePreviousRelease(() => files);
});

function describePreviousRelease(files: () => string[]): void {
  it(`moves to and from a node of ${previousRelease}, and restores its backups`, async () => {
    await changeVersion(cluster, nodeWith("ext4"), await releasedBuild(previousRelease));
    await skep(cluster.first, ...moveTo("btrfs"));
    await whenAccepted(...moveTo("ext4"));
    await assertValidOn("ext4", files());
    await skep(cluster.first, "volume", "backup", "data");
    await skep(cluster.first, ...restoreOn("xfs"));
    assert.deepEqual(filesOn("xfs", "restored"), files());
    await whenAccepted(...moveTo("xfs"));
    await assertValidOn("xfs", files());
  });
}

// Begins and ends with the volume on XFS.
function describeRestores(title: string, files: () => string[], wanted?: string): void {
  describe(`with ${title}`, () => {
    const links = () => cluster.daemons.map((daemon) => join(programsOf(daemon), "restic"));
    before(async function () {
      if (wanted === undefined) return;
      const program = await condaProgram(wanted, "restic");
      if (program === undefined) return this.skip();
      for (const link of links()) symlinkSync(program, link);
    });

    for (const from of ["ext4", "btrfs", "xfs"] as const) {
      it(`keeps everything in a restore from ${from} on each file system`, async () => {
        await skep(cluster.first, ...moveTo(from));
        await skep(cluster.first, "volume", "backup", "data");
        await skep(cluster.first, "volume", "verify", "data");
        for (const kind of kinds) {
          await skep(cluster.first, ...restoreOn(kind));
          assert.deepEqual(filesOn(kind, "restored"), files(), kind);
        }
      });
    }

    it("fails a restore that loses an attribute, unless that is allowed", async () => {
      shell("xfs", `${addLargeAttribute}; touch new`);
      await skep(cluster.first, "volume", "backup", "data");
      shell("xfs", `${removeLargeAttribute}; rm new`);
      assert.match(
        failed("the restore", await cluster.first.skep(...restoreOn("ext4"))),
        /"attributes" has lost its .*--allow-metadata-loss/,
      );
      assert.deepEqual(filesOn("xfs", "restored"), files());
      await skep(cluster.first, ...restoreOn("ext4"), "--allow-metadata-loss");
      assert.ok(filesOn("ext4", "restored").some((line) => line.startsWith("b'./new'")));
    });
  });
}
