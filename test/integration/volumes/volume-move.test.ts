import assert from "node:assert/strict";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  failed,
  getJson,
  nodeIdOf,
  pidsOf,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { describeFiles, makeAwkwardFiles } from "../../support/volumes/awkward-files.ts";
import { dataOf, MovingService } from "../../support/volumes/moving-service.ts";

describe("a volume that moves", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let db: MovingService;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage] });
    db = new MovingService(cluster);
    await db.create();
  });

  after(() => cluster?.destroy());

  it("arrives with its metadata, the task's other volume and the image", async () => {
    const { source, target } = await db.ends();
    await skep(target, "image", "rm", scriptImage.tag);
    makeAwkwardFiles(dataOf(source, "extra"));
    const files = describeFiles(dataOf(source, "extra"));
    const before = await getJson<Record<string, unknown>>(source, "/volumes/data");
    await skep(cluster.first, "volume", "move", "data", await nodeIdOf(target));
    assert.equal(await db.settled(), target);
    assert.deepEqual(describeFiles(dataOf(target, "extra")), files);
    const { Labels, CreatedAt } = await getJson<Record<string, unknown>>(target, "/volumes/data");
    assert.deepEqual([Labels, CreatedAt], [before["Labels"], before["CreatedAt"]]);
  });

  it("stays when its drained node becomes active again", async () => {
    const { source } = await db.ends();
    const id = await nodeIdOf(source);
    writeFileSync(join(db.shared, "hold"), "");
    await skep(cluster.first, "node", "update", "--availability", "drain", id);
    await until(
      "the final stage",
      90_000,
      async () => (await db.volume())?.Transfer?.Stage === "final",
    );
    await skep(cluster.first, "node", "update", "--availability", "active", id);
    await until("the move's end", 60_000, async () => (await db.volume())?.Transfer === undefined);
    rmSync(join(db.shared, "hold"));
    assert.equal(await db.settled(), source);
  });

  it("is refused while the target has no rsync", async () => {
    const { source, target } = await db.ends();
    const programs = join(target.host.stateDir, "programs");
    const move = ["volume", "move", "data", await nodeIdOf(target)];
    const path = process.env["PATH"] ?? "";
    linkPrograms(path, programs);
    renameSync(join(programs, "rsync"), join(programs, "hidden"));
    await target.stop();
    process.env["PATH"] = programs;
    await target.start().finally(() => {
      process.env["PATH"] = path;
    });
    await until("the refusal", 60_000, async () => {
      const answer = failed("the move", await cluster.first.skep(...move));
      return /has no rsync: install it there with "apt install rsync"/.test(answer);
    });
    assert.equal(await db.settled(), source);
    renameSync(join(programs, "hidden"), join(programs, "rsync"));
    await until("a move", 60_000, async () => (await cluster.first.skep(...move)).exitCode === 0);
    assert.equal(await db.settled(), target);
  });

  it("begins anew with an empty copy, and goes back to the one before", async () => {
    const { source } = await db.ends();
    const marker = join(dataOf(source, "extra"), "marker");
    writeFileSync(marker, "kept");
    const id = await nodeIdOf(source);
    const stale = async () => ((await db.volume("extra"))?.StaleCopies ?? []).map(({ ID }) => ID);
    const before = await stale();
    await skep(cluster.first, "volume", "use", "--empty", "extra", id);
    assert.equal(await db.settled(), source);
    assert.deepEqual(readdirSync(dataOf(source, "extra")), []);
    const copy = await until("the copy before", 60_000, async () =>
      (await stale()).find((one) => !before.includes(one)),
    );
    await skep(cluster.first, "volume", "use", "--copy", copy, "extra", id);
    assert.equal(await db.settled(), source);
    assert.equal(readFileSync(marker, "utf8"), "kept");
  });

  it("stays with its running task when an update's image cannot be fetched", async () => {
    const { source } = await db.ends();
    const pids = pidsOf(await cluster.containersOf("db"));
    const { Spec, Version } = await serviceOf(cluster.first, "db");
    const { TaskTemplate: task } = Spec;
    // Nothing listens on this port of the target's own loopback.
    task.ContainerSpec = { ...task.ContainerSpec, Image: "127.0.0.1:5000/missing:1" };
    task.Placement = { Constraints: ["node.role==worker", `node.id!=${await nodeIdOf(source)}`] };
    const path = `/services/db/update?version=${Version.Index}`;
    assert.equal((await cluster.first.api("POST", path, Spec)).status, 200);
    const { Reason } = await until("a failure", 120_000, async () => (await db.volume())?.Failure);
    assert.match(Reason, /missing/);
    assert.deepEqual(pidsOf(await cluster.containersOf("db")), pids);
    await skep(cluster.first, "service", "rollback", "--detach", "db");
    assert.equal(await db.settled(), source);
    assert.deepEqual(pidsOf(await cluster.containersOf("db")), pids);
  });
});

/** Fills a new folder with links to all programs of a search path. */
function linkPrograms(path: string, folder: string): void {
  mkdirSync(folder);
  const folders = path.split(":").filter((one) => existsSync(one));
  const programs = new Map(
    folders.toReversed().flatMap((one) => readdirSync(one).map((name) => [name, join(one, name)])),
  );
  for (const [name, file] of programs) symlinkSync(file, join(folder, name));
}
