import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { encodeHeader } from "../../../src/base/tar/write-header.ts";
import { ContentStore } from "../../../src/image/content-store.ts";
import { LayerStore } from "../../../src/image/layer-store.ts";
import { tempFolder } from "../../support/folders.ts";
import { packTar, sha256, type TarEntry } from "../../support/images/test-image.ts";

describe("uncompressed layers", () => {
  const large = randomBytes(5_000_001);
  const root = tempFolder("outlines");
  let content: ContentStore;
  let layers: LayerStore;

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    content = new ContentStore(root);
    layers = new LayerStore(root, content);
    await Promise.all([content.open(), layers.open()]);
  });

  async function add(entries: readonly TarEntry[]) {
    const archive = await packTar(entries);
    assert.deepEqual(await layers.add(Readable.from([archive])), {
      digest: sha256(archive),
      size: archive.length,
    });
    return { archive, digest: sha256(archive) };
  }

  const sparse = { "GNU.sparse.major": "1", "GNU.sparse.name": "s", "GNU.sparse.realsize": "9" };
  const rows: { name: string; entries: TarEntry[]; isWhole?: true }[] = [
    { name: "files of all sizes", entries: [{ name: "empty" }, { name: "ä/b", content: "x" }] },
    { name: "a hard link", entries: [{ name: "h", type: "link", linkname: "a/large" }] },
    { name: "a whiteout with content", entries: [{ name: ".wh.x", content: "unused" }] },
    {
      name: "a file below a link that changes later",
      entries: [
        { name: "l", type: "symlink", linkname: "a" },
        { name: "l/file", content: "text" },
        { name: "l", type: "symlink", linkname: "b" },
      ],
    },
    {
      name: "a sparse file",
      entries: [{ name: "x", pax: sparse, content: `${"1\n2\n3\n".padEnd(512, "\0")}abc` }],
    },
    { name: "a replaced file", entries: [{ name: "a/large", content: "new" }], isWhole: true },
    { name: "a replaced folder", entries: [{ name: "a", content: "new" }], isWhole: true },
  ];
  for (const { name, entries, isWhole = false } of rows) {
    it(`gives back the same bytes for ${name}`, async () => {
      const { archive, digest } = await add([{ name: "a/large", content: large }, ...entries]);
      for (const start of [0, 100, 3_000_000, archive.length - 1100, archive.length]) {
        const read = await buffer(content.stream(digest, start));
        assert.ok(read.equals(archive.subarray(start)), `from byte ${start}`);
      }
      assert.equal((await stat(content.path(digest))).size > 10_000, isWhole);
      assert.deepEqual(await readdir(join(root, "blobs")), []);
    });
  }

  it("keeps names that are not UTF-8", async () => {
    const names = ["\xe4", "\xf6", "\xfc".repeat(200)];
    const archive = Buffer.concat([
      encodeHeader({ type: "symlink", name: "l", linkname: "\xc3\xa4/\xe9" }),
      ...names.flatMap((name) => [
        encodeHeader({ type: "file", name: `l/${name}`, size: 512 }),
        randomBytes(512),
      ]),
    ]);
    const { digest } = await layers.add(Readable.from([archive]));
    const folder = Buffer.concat([Buffer.from(`${layers.path(digest)}/ä/`), Buffer.of(0xe9)]);
    assert.deepEqual((await readdir(folder, "latin1")).sort(), names);
    assert.deepEqual(await buffer(content.stream(digest)), archive);
    await rm(folder, { recursive: true });
  });

  it("names the layer whose files were changed", async () => {
    const { digest } = await add([{ name: "f", content: "text" }]);
    const file = join(layers.path(digest), "f");
    for (const change of [
      () => writeFile(file, "next"),
      () => writeFile(file, ""),
      () => rm(file),
    ]) {
      await change();
      await assert.rejects(buffer(content.stream(digest)), /files of layer .* have been changed/);
    }
  });

  it("knows its outlines after a restart, except those whose layer is gone", async () => {
    const [kept, lost] = [await add([{ name: "kept" }]), await add([{ name: "lost" }])];
    await rm(layers.path(lost.digest), { recursive: true });
    const next = new ContentStore(root);
    await next.open();
    assert.equal(await next.size(kept.digest), kept.archive.length);
    assert.equal(await next.has(lost.digest), false);
  });

  it("reads and keeps the whole blob that an earlier version has stored beside a layer", async () => {
    const { archive, digest } = await add([{ name: "earlier", content: "text" }]);
    await content.remove(digest);
    await content.writeBytes(archive);
    await layers.add(Readable.from([archive]));
    assert.equal(content.outlined.has(digest), false);
    assert.deepEqual(await buffer(content.stream(digest, 100)), archive.subarray(100));
  });

  it("takes paths above the root as dockerd does, and gives the archive back unchanged", async () => {
    const { archive, digest } = await add([{ name: "../../above", content: large }]);
    assert.deepEqual(await readdir(layers.path(digest)), ["above"]);
    assert.deepEqual(await buffer(content.stream(digest)), archive);
  });

  it("leaves nothing of an archive that breaks off or is refused", async () => {
    const before = await readdir(root, { recursive: true });
    const archive = await packTar([{ name: "f", content: large }, { name: "f/below" }]);
    async function* broken() {
      yield archive.subarray(0, 1_000_000);
      throw new Error("the client has gone");
    }
    await assert.rejects(layers.add(broken()), /the client has gone/);
    await assert.rejects(layers.add(Readable.from([archive, large])), { code: "DATA_LOSS" });
    assert.deepEqual(await readdir(root, { recursive: true }), before);
  });
});
