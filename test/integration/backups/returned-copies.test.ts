import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, linkSync, mkdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, tasksOf } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { describeFiles } from "../../support/volumes/awkward-files.ts";
import { BackupCluster, nameOf } from "../../support/volumes/backup-cluster.ts";

// Each case continues with what the one before has left.
describe("a lost host that returns after a restore", function () {
  this.timeout(300_000);
  let site: BackupCluster;
  let copyId = "";
  let staleFiles: string[] = [];
  const volume = (...args: string[]) => skep(site.manager, "volume", ...args);
  const refused = async (want: RegExp, ...args: string[]) =>
    assert.match(failed(args.join(" "), await site.manager.skep("volume", ...args)), want);
  const staleFolder = () => join(site.volumesOf(site.large), ".copies", copyId, "_data");
  const status = async () => (await site.manager.skep("status")).stdout;
  const newerWrites = async () => (await status()).match(/copy on node h2 has newer writes/g) ?? [];
  /** Runs the command from `skep status` that begins with `verb`, with its placeholder filled in. */
  const followAdvice = async (verb: string, value = "") => {
    const advice = new RegExp(`"skep volume (${verb} [^"]*)"`).exec(await status());
    const words = must(advice?.[1], `advice to ${verb}`).split(" ");
    return await volume(...words.map((word) => (/^[A-Z]+$/.test(word) ? value : word)));
  };
  const folderOf = async (name: string) => {
    const [found] = await getJson<ClusterVolumeJson[]>(site.manager, `/swarm/volumes/${name}`);
    const node = site.cluster.members.find((member) => nameOf(member) === found?.Hostname);
    return join(site.volumesOf(must(node, "the volume's node")), name, "_data");
  };

  before(async () => {
    site = await BackupCluster.create();
    await site.setRepository();
    await site.createService(site.large);
    mkdirSync(site.dataOf(site.large, "table"));
    writeFileSync(site.dataOf(site.large, "table/rows"), "old\n", { mode: 0o640 });
    await volume("backup", "data");
    await site.cluster.heartbeatEvery("1s");
    await site.large.host.partition();
    writeFileSync(site.dataOf(site.large, "table/rows"), "old\nnew\n");
    linkSync(site.dataOf(site.large, "table/rows"), site.dataOf(site.large, "table/link"));
    await until("the node is down", 90_000, async () => (await site.volume()).State !== "ready");
    await volume("restore", "data");
    await site.writes(site.small);
    copyId = must((await site.volume()).StaleCopies[0], "the stale copy").ID;
  });
  after(() => site?.cluster.destroy());

  it("is not read while it is down", async () => {
    await refused(/is on node h2, which is down/, "cp", `--copy=${copyId}`, "data:/", "-");
    await refused(/h2, which is down/, "restore", `--copy=${copyId}`, "--into=second", "data");
    assert.deepEqual(await newerWrites(), []);
  });

  it("has its newer writes named in the status, and no prune deletes them", async () => {
    await site.large.host.heal();
    await site.cluster.heartbeatEvery("5s");
    await until("the problem", 120_000, async () => (await newerWrites()).length === 1, 1_000);
    staleFiles = describeFiles(staleFolder());
    const { stdout, stderr } = await site.manager.skep("volume", "prune", "--cluster", "-af");
    assert.match(stdout, /^Total reclaimed space: 0B/);
    assert.match(stderr, /copy of volume data on h2 is kept/);
  });

  it("lets its files be copied out, but not in", async () => {
    const folder = join(site.manager.host.stateDir, "saved");
    await followAdvice("cp", folder);
    assert.equal(readFileSync(join(folder, "table/rows"), "utf8"), "old\nnew\n");
    assert.equal(readFileSync(site.dataOf(site.small, "table/rows"), "utf8"), "old\n");
    await refused(/has no copy nothing/, "cp", "--copy=nothing", "data:/", "-");
    const write = `/swarm/volumes/data/copies/${copyId}/files?action=unpack&path=/`;
    assert.equal((await site.manager.api("POST", write)).status, 400);
  });

  it("lets a second server start on its data, on any node, while the first keeps running", async () => {
    const tasksBefore = (await tasksOf(site.manager, "db")).map(({ ID }) => ID);
    await followAdvice("restore", "second");
    await volume("restore", `--copy=${copyId}`, "--into=third", "--node=h3", "data");
    assert.ok((await folderOf("second")).startsWith(site.volumesOf(site.large)));
    for (const name of ["second", "third"])
      assert.deepEqual(describeFiles(await folderOf(name)), staleFiles);
    await skep(
      site.manager,
      ...["service", "create", "-d", "--name=second", "--mount=src=second,dst=/data"],
      ...[scriptImage.tag, "sh", "-c", "echo more >> /data/table/rows; exec sleep 3600"],
    );
    const rows = join(await folderOf("second"), "table/rows");
    await until("its write", 90_000, () => readFileSync(rows, "utf8") === "old\nnew\nmore\n");
    assert.deepEqual(describeFiles(staleFolder()), staleFiles);
    assert.deepEqual(
      (await tasksOf(site.manager, "db")).map(({ ID }) => ID),
      tasksBefore,
    );
    assert.equal((await newerWrites()).length, 1);
  });

  it("is no problem once the volume has switched to it", async () => {
    await followAdvice("use");
    assert.equal(readFileSync(site.dataOf(site.large, "table/rows"), "utf8"), "old\nnew\n");
    assert.equal(existsSync(staleFolder()), false);
    assert.deepEqual(await newerWrites(), []);
    await refused(/is not set aside/, "restore", `--copy=${copyId}`, "--into=fourth", "data");
  });

  it("is named and spared after the volume was started empty", async () => {
    await site.cluster.heartbeatEvery("1s");
    await site.large.host.partition();
    await until("the node is down", 90_000, async () => (await site.volume()).State !== "ready");
    await volume("use", "data", "h3", "--empty");
    await site.large.host.heal();
    await site.cluster.heartbeatEvery("5s");
    const problem = /data was started empty, but its copy on node h2 has the earlier writes/;
    await until("the problem", 120_000, async () => problem.test(await status()), 1_000);
    const { stderr } = await site.manager.skep("volume", "prune", "--cluster", "-f");
    assert.match(stderr, /copy of volume data on h2 is kept/);
    assert.equal(readFileSync(join(staleFolder(), "table/rows"), "utf8"), "old\nnew\n");
  });

  it("says why a restore into a new volume has failed, and leaves the name free", async () => {
    const args = ["restore", `--copy=${copyId}`, "--into=fifth", "--node=h3", "data"];
    // The small disk has free space, but too few inodes for these files.
    for (let at = 0; at < 300; at++) writeFileSync(join(staleFolder(), `file${at}`), "");
    const limitInodes = (count: number) =>
      execFileSync("mount", ["-o", `remount,nr_inodes=${count}`, site.volumesOf(site.small)]);
    const { files, ffree } = statfsSync(site.volumesOf(site.small));
    limitInodes(files - ffree + 100);
    await refused(/volume fifth did not get the data: node h3: .*(space|full)/is, ...args);
    await refused(/no node has a volume fifth/, "inspect", "--cluster", "fifth");
    limitInodes(files);
    await volume(...args);
    assert.ok(existsSync(join(await folderOf("fifth"), "file299")));
  });
});
