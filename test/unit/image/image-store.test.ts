import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { isClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";
import { buildSmallImage, packTar } from "../../support/images/test-image.ts";

describe("ImageStore", () => {
  let folder = "";
  let store: ImageStore;
  let id = "";
  beforeEach(async () => {
    folder = tempFolder("images");
    store = await open();
    const [image] = await store.load(Readable.from([await buildSmallImage("a:1")]));
    id = image?.id ?? "";
  });
  afterEach(() => store.collectGarbage());

  const open = () => ImageStore.open({ root: folder, log: silentLogger, clock: new FakeClock() });

  it("removes two names concurrently", async () => {
    await store.tag(id, "a:2");
    const removed = await Promise.all([store.remove("a:1"), store.remove("a:2")]);
    assert.deepEqual(removed, [
      { untagged: ["a:1"], deleted: [] },
      { untagged: ["a:2"], deleted: [id] },
    ]);
    assert.deepEqual((await open()).list(), []);
  });

  it("keeps an image that gets a new tag while its last one is removed", async () => {
    await Promise.all([store.tag("a:1", "b:1"), store.remove("a:1")]);
    assert.deepEqual(store.find(id)?.repoTags, ["b:1"]);
  });

  it("does not tag an image that is removed before", async () => {
    const removed = store.remove("a:1");
    await assert.rejects(store.tag("a:1", "b:1"), (error) => isClusterError(error, "NOT_FOUND"));
    await removed;
    assert.deepEqual(store.list(), []);
  });

  it("keeps the layers of a removed image while a container is created from it", async () => {
    const layer = store.layerPaths(store.list()[0] ?? assert.fail())[0] ?? "";
    await store.lease(async () => {
      await store.remove("a:1");
      await store.lease(async () => {});
      assert.ok(existsSync(layer));
    });
    await store.collectGarbage();
    assert.equal(existsSync(layer), false);
  });

  describe("with an image that could not be read at its start", () => {
    const loadOther = async (tag: string) =>
      store.load(Readable.from([await buildSmallImage(tag, "other")]));
    beforeEach(async () => {
      const config = store.content.path(id);
      renameSync(config, join(folder, "config"));
      symlinkSync(config, config); // Each access fails with ELOOP.
      store = await open();
      assert.deepEqual(store.list(), []);
      rmSync(config);
      renameSync(join(folder, "config"), config);
    });

    it("keeps it through changes and collections", async () => {
      await loadOther("b:1");
      await store.remove("b:1");
      await store.collectGarbage();
      assert.deepEqual((await open()).find(id)?.repoTags, ["a:1"]);
    });

    it("lets another image take its tag", async () => {
      const [other] = await loadOther("a:1");
      const reopened = await open();
      assert.deepEqual([reopened.find("a:1")?.id, reopened.find(id)?.repoTags], [other?.id, []]);
    });
  });

  const wrongArchives: { name: string; entry: string; content?: string; want: RegExp }[] = [
    { name: "a long name", entry: "a/".repeat(2_100), want: /a path of more than 4096 characters/ },
    {
      name: "more than 1,000 images",
      entry: "manifest.json",
      content: JSON.stringify(Array(1_001).fill({})),
      want: /has 1001 images; load at most 1000 at once/,
    },
    {
      name: "a manifest that is not JSON",
      entry: "manifest.json",
      content: "x",
      want: /manifest\.json is not JSON/,
    },
    {
      name: "an image without files",
      entry: "manifest.json",
      content: "[null]",
      want: /does not name all files/,
    },
  ];
  for (const { name, entry, content = "x", want } of wrongArchives) {
    it(`refuses an archive with ${name}`, async () => {
      const archive = await packTar([{ name: entry, content }]);
      await assert.rejects(store.load(Readable.from([archive])), want);
    });
  }

  it("refuses an archive with more than 20,000 files", async () => {
    const entries = Array.from({ length: 20_002 }, (_, at) => {
      return { name: `l${at}`, type: "symlink", linkname: "x" } as const;
    });
    const archive = await packTar(entries);
    await assert.rejects(store.load(Readable.from([archive])), /has more than 20000 files/);
  });

  it("reports a full disk, not a damaged archive", async function () {
    if (process.getuid?.() !== 0) this.skip(); // who mounts must be root
    const small = join(folder, "small");
    mkdirSync(small);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=64k", "skep-test", small]);
    try {
      const full = await ImageStore.open({
        root: small,
        log: silentLogger,
        clock: new FakeClock(),
      });
      const archive = await packTar([{ name: "layer.tar", content: Buffer.alloc(200_000, "x") }]);
      await assert.rejects(
        full.load(Readable.from([archive])),
        (error) =>
          isClusterError(error, "RESOURCE_EXHAUSTED") &&
          error.message.startsWith(`no space left on device: images are kept in ${small}. Free`),
      );
      await full.collectGarbage();
    } finally {
      execFileSync("umount", [small]);
    }
  });
});
