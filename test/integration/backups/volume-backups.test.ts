import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { failed, serviceOf, skep, tasksOf } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { describeFiles, makeAwkwardFiles } from "../../support/volumes/awkward-files.ts";
import { BackupCluster, frozenCheck, nameOf } from "../../support/volumes/backup-cluster.ts";
import { plainRestic } from "../../support/volumes/repositories.ts";

// Each case continues with what the one before has left.
describe("backups of volumes", function () {
  this.timeout(300_000);
  let site: BackupCluster;
  let files: string[] = [];
  const volume = (...args: string[]) => skep(site.manager, "volume", ...args);
  const refused = async (want: RegExp, ...args: string[]) =>
    assert.match(failed(args.join(" "), await site.manager.skep("volume", ...args)), want);
  const mark = (text: string) => writeFileSync(site.dataOf(site.large, "mark"), text);
  const marked = () => readFileSync(site.dataOf(site.large, "mark"), "utf8");

  before(async () => {
    site = await BackupCluster.create();
  });
  after(() => site?.cluster.destroy());

  it("warns of a schedule without a repository, and refuses wrong labels", async () => {
    const labels = ["skep.backup=@yearly", "skep.backup.keep=2"];
    assert.match(await site.createService(site.large, ...labels), /has no repository/);
    await refused(/has no repository for backups/, "backup", "data");
    await refused(
      /skep.backup is "often": write it as cron/,
      "create",
      "--label=skep.backup=often",
    );
    await site.setRepository();
    await refused(/has no backup in the repository/, "restore", "data");
    await refused(/no node has a volume other/, "backup", "other");
  });

  it("saves one instant of a volume that is being written, and leaves its task alone", async () => {
    mkdirSync(site.dataOf(site.large, "files"));
    makeAwkwardFiles(site.dataOf(site.large, "files"));
    // restic saves no sockets.
    files = describeFiles(site.dataOf(site.large, "files")).filter(
      (file) => !file.includes("socket"),
    );
    mark("first");
    assert.match(await volume("backup", "data"), /backup \w{8} shows .* paused for \d/);
    const { ID } = must((await site.backups())[0], "a backup");
    assert.match(
      (await site.manager.skep("timeline", "db")).stdout,
      new RegExp(
        `Volume data was backed up as ${ID.slice(0, 8)}, which paused its containers for \\d`,
      ),
    );
    const dump = (name: string) =>
      plainRestic(site.repository, site.passwordFile, "dump", ID, `/_data/${name}`);
    const [a, z] = [(await dump("a")).length, (await dump("z")).length];
    assert.ok(z > 0 && [0, 1].includes(a - z), `${a} and ${z} lines`);
    assert.equal((await tasksOf(site.manager, "db")).length, 1);
    assert.ok((await site.volume()).LastBackup);
    assert.match(await volume("backups", "data"), /the next backup begins at \d{4}-01-01/);
    await site.ended(site.large);
  });

  it("restores by time with all that files have, and keeps the present data", async () => {
    mark("second");
    await volume("backup", "data");
    const { Time } = must((await site.backups())[0], "a backup");
    await refused(/no backup from 2020.* the oldest is from/, "restore", "--at=2020-01-01", "data");
    await refused(/nowhere not found/, "restore", "--node=nowhere", "data");
    await volume("restore", `--at=${Time}`, "data");
    assert.equal(marked(), "first");
    assert.deepEqual(describeFiles(site.dataOf(site.large, "files")), files);
    const { ID } = must((await site.volume()).StaleCopies[0], "the old copy");
    const old = join(site.volumesOf(site.large), ".copies", ID, "_data/mark");
    assert.equal(readFileSync(old, "utf8"), "second");
    await site.writes(site.large);
    rmSync(site.dataOf(site.large, "files"), { recursive: true });
  });

  it("lets a task be stopped in the pause, and removes the oldest backup", async () => {
    const before = await site.backups();
    const isFrozen = await frozenCheck(site.cluster, site.large);
    const { ID, Version, Spec } = await serviceOf(site.manager, "db");
    await volume("backup", "--detach", "data");
    await until("the pause", 60_000, isFrozen, 2);
    const stopped = { ...Spec, Mode: { Replicated: { Replicas: 0 } } };
    await site.manager.api("POST", `/services/${ID}/update?version=${Version.Index}`, stopped);
    await until(
      "its end",
      60_000,
      async () => (await site.cluster.containersOf("db")).length === 0,
    );
    assert.equal((await site.ended(site.large)).Error, "");
    await skep(site.manager, "service", "scale", "--detach", "db=1");
    await site.writes(site.large);
    const after = await site.backups();
    assert.deepEqual([after.length, after[0]?.ID], [2, before[1]?.ID]);
  });

  it("finishes a backup that meets a move", async () => {
    const before = (await site.status()).Last?.ID;
    await site.manager.api("POST", "/swarm/volumes/data/backup");
    await site.manager.api("POST", `/swarm/volumes/data/move?node=${nameOf(site.small)}`);
    await site.writes(site.small);
    const { Error: error, Last } = await site.ended(site.large);
    assert.deepEqual([error, Last?.ID === before], ["", false]);
    await volume("move", "data", nameOf(site.large));
    assert.equal(marked(), "first");
  });

  it("says why a backup has failed, and when it tries a scheduled one again", async () => {
    // If the whole folder went away, a restic that is writing the swarm's own backup would make parts of it again.
    const config = join(site.repository, "config");
    renameSync(config, `${config}-away`);
    await refused(
      /backup of volume data failed: node h\d: there is no repository/,
      "backup",
      "data",
    );
    assert.match(
      (await site.manager.skep("service", "ls")).stderr,
      /backup of volume data has failed/,
    );
    renameSync(`${config}-away`, config);
    assert.ok(Date.parse((await site.status()).Next ?? "") <= Date.now() + 30_000);
  });

  it("loses nothing when a snapshot is damaged", async () => {
    const packs = () =>
      readdirSync(join(site.repository, "data"), { recursive: true, encoding: "utf8" });
    const before = packs();
    writeFileSync(site.dataOf(site.large, "noise"), randomBytes(2 ** 21));
    await volume("backup", "data");
    assert.equal((await site.status()).Error, "");
    const added = packs()
      .filter((name) => !before.includes(name))
      .map((name) => join(site.repository, "data", name));
    const pack = must(
      added.find((path) => statSync(path).size > 2 ** 19),
      "a large pack",
    );
    const whole = readFileSync(pack);
    writeFileSync(pack, Buffer.from(whole).fill(0, 1000, 2000));
    mark("present");
    await refused(/stays on h\d: .* is damaged/, "restore", "data");
    assert.equal(marked(), "present");
    await site.writes(site.large);
    writeFileSync(pack, whole);
  });

  it("fails when its node is cut off, and restores all that is gone on another", async () => {
    await site.cluster.heartbeatEvery("1s");
    const before = await site.backups();
    await site.large.host.partition();
    // On a busy machine the node would be down before the CLI has started.
    await site.manager.api("POST", "/swarm/volumes/data/backup");
    assert.match((await site.ended(site.large)).Error, /went down/);
    // With such short heartbeats, the node can be down while its host's last answer still counts.
    const isSilent = async () => !/answers/.test((await site.volume()).Note);
    await until("the host is silent", 60_000, isSilent, 500);
    await volume("restore", "--all");
    assert.equal((await site.volume()).Hostname, nameOf(site.small));
    await site.writes(site.small);
    await site.large.host.heal();
    await until("the old copy is set aside", 90_000, () => !existsSync(site.dataOf(site.large)));
    assert.deepEqual(await site.backups(), before);
  });

  it("refuses a backup without room for the files that change, and leaves the disk as it was", async () => {
    const big = site.dataOf(site.small, "big");
    await tryCommand("fallocate", ["-l", "40M", big]);
    await refused(/needs .* for a copy beside the volume, but only/, "backup", "data");
    await site.ended(site.small);
    await site.writes(site.small);
    truncateSync(big);
  });

  it("restores a volume of which the swarm has no record", async () => {
    await skep(site.manager, "service", "rm", "db");
    const remove = async () =>
      (await site.manager.skep("volume", "rm", "--cluster", "data")).exitCode === 0;
    await until("the volume is removed", 60_000, remove, 500);
    await until(
      "it is forgotten",
      60_000,
      async () => (await site.manager.api("GET", "/swarm/volumes/data")).status === 404,
    );
    await volume("restore", `--node=${nameOf(site.large)}`, "data");
    assert.equal(marked(), "first");
  });
});
