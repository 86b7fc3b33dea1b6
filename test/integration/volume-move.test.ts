import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describeFiles, makeAwkwardFiles } from "../support/awkward-files.ts";
import { dataOf, MovingService } from "../support/moving-service.ts";
import { scriptImage } from "../support/script-service.ts";
import { getJson, nodeIdOf, skep, TestCluster } from "../support/test-cluster.ts";
import { until } from "../support/until.ts";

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
});
