import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { MockRegistry, mockImage } from "../../support/images/mock-registry.ts";
import { buildSmallImage, sha256 } from "../../support/images/test-image.ts";

describe("damaged layers", () => {
  let root = "";
  let store: ImageStore;
  let mounted: string[] = [];

  const open = () =>
    ImageStore.open({ root, log: silentLogger, clock: systemClock, usedLayerPaths: () => mounted });
  const load = async () =>
    must((await store.load(Readable.from([await buildSmallImage("a:1")])))[0], "an image");
  const save = (name: string) => buffer(store.save([name]));
  const restart = async () => {
    await store.collectGarbage();
    store = await open();
  };

  beforeEach(async function () {
    if (process.getuid?.() !== 0) this.skip();
    root = await mkdtemp(join(tmpdir(), "skep-damaged-"));
    store = await open();
  });
  afterEach(async () => {
    await store?.collectGarbage();
    await rm(root, { recursive: true, force: true });
  });

  for (const damage of ["", "next"]) {
    it(`are replaced by a load after a restart, and stay for containers (a file has become "${damage}")`, async () => {
      mounted = store.layerPaths(await load());
      const file = `${mounted[0]}/file`;
      await writeFile(file, damage);
      await assert.rejects(save("a:1"), /load, pull or build its image again/);
      await restart();
      assert.equal(store.isDamaged("a:1"), true);
      await load();
      await restart();
      assert.deepEqual([await readFile(file, "utf8"), store.isDamaged("a:1")], ["text", false]);
      await save("a:1");
      assert.equal((await readdir(join(root, "l"))).length, 2);
      mounted = [];
      await store.collectGarbage();
      assert.equal((await readdir(join(root, "l"))).length, 1);
    });
  }

  it("are replaced by a pull", async () => {
    const registry = new MockRegistry(await mockImage());
    try {
      const [name, { layer }] = [`${await registry.listen()}/a:1`, registry.image];
      await store.pull(name);
      await writeFile(store.content.path(sha256(layer)), Buffer.alloc(layer.length));
      await assert.rejects(save(name), /is damaged/);
      await store.pull(name);
      assert.ok((await save(name)).includes(layer));
    } finally {
      registry.close();
    }
  });

  it("are not left by a power cut, even if the start drops an image", async () => {
    await rm(store.content.path((await load()).id));
    await store.collectGarbage();
    const unsynced = sha256(Buffer.from("a step's result"));
    await mkdir(store.layers.path(unsynced));
    store = await open();
    assert.equal(await store.layers.has(unsynced), false);
    assert.equal((await readdir(join(root, "l"))).length, 1);
  });
});
