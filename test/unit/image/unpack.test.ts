import assert from "node:assert/strict";
import { lstat, mkdir, readdir, readFile, readlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { isClusterError } from "../../../src/base/errors.ts";
import { ContentStore } from "../../../src/image/content-store.ts";
import { LayerStore } from "../../../src/image/layer-store.ts";
import { classifyEntry, parseEntryPath } from "../../../src/image/layers/entry-path.ts";
import { unpackLayer } from "../../../src/image/layers/unpack.ts";
import { SharedWork } from "../../../src/image/shared-work.ts";
import { tempFolder } from "../../support/folders.ts";
import { packTar, sha256, type TarEntry } from "../../support/images/test-image.ts";

const isRoot = process.getuid?.() === 0;

describe("unpacking layers", () => {
  let folder = "";
  let root = "";

  beforeEach(async () => {
    folder = tempFolder("unpack");
    root = join(folder, "layer");
    await mkdir(root);
    await writeFile(join(folder, "outside"), "untouched");
  });

  afterEach(async () => {
    assert.equal(await readFile(join(folder, "outside"), "utf8"), "untouched");
    assert.deepEqual((await readdir(folder)).sort(), ["layer", "outside"]);
  });

  const unpack = async (entries: readonly TarEntry[], bytesMax = 1e9, stopsAtRoot = true) => {
    const options = { entriesMax: 100, bytesMax, stopsAtRoot };
    return await unpackLayer(Readable.from([await packTar(entries)]), root, options);
  };

  it("fills the holes of a sparse file, and refuses a wrong map or too large a size", async function () {
    if (!isRoot) this.skip();
    const pax = { "GNU.sparse.major": "1", "GNU.sparse.name": "holes", "GNU.sparse.realsize": "7" };
    const sparse = (map: string) => [
      {
        name: "GNUSparseFile.0/holes",
        pax,
        content: `${map.replaceAll(" ", "\n").padEnd(512, "\0")}abc`,
      },
    ];
    await unpack(sparse("2 1 2 5 1 "));
    assert.equal(await readFile(join(root, "holes"), "utf8"), "\0ab\0\0c\0");
    for (const map of ["", "x ", "9 1 2 ", "1 5 3 ", "2 1 2 0 1 ", "1 0 2 ", "1 0 4 "]) {
      await assert.rejects(unpack(sparse(map)), /wrong map/, map);
    }
    await assert.rejects(unpack(sparse("1 0 3 "), 6), /more than/);
  });

  it("writes files, folders, links, owners, modes and times", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "./", type: "directory", mode: 0o711 },
      { name: "/a/b/file", content: "text", mode: 0o4755, uid: 5, gid: 6 },
      { name: "a/b/hard", type: "link", linkname: "/a/b/file" },
      { name: "a/soft", type: "symlink", linkname: "/outside", uid: 7 },
      { name: "a/pipe", type: "fifo", mode: 0o600 },
      { name: "a/null", type: "character-device", devmajor: 1, devminor: 3, mode: 0o666 },
    ]);
    const file = await lstat(join(root, "a/b/file"));
    assert.deepEqual([file.mode & 0o7777, file.uid, file.gid, file.nlink], [0o4755, 5, 6, 2]);
    assert.equal(file.mtimeMs, Date.UTC(2026, 0, 1));
    assert.equal((await lstat(root)).mode & 0o777, 0o711);
    assert.equal(await readlink(join(root, "a/soft")), "/outside");
    assert.equal((await lstat(join(root, "a/soft"))).uid, 7);
    assert.ok((await lstat(join(root, "a/pipe"))).isFIFO());
    assert.equal((await lstat(join(root, "a/null"))).rdev, 0x103);
  });

  it("converts whiteouts for overlayfs", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "etc/.wh.gone" },
      { name: "opt/.wh..wh..opq" },
      { name: "etc/.wh.back" },
      { name: "etc/back/", type: "directory" },
      { name: ".wh..wh.plnk/x" },
    ]);
    const gone = await lstat(join(root, "etc/gone"));
    assert.ok(gone.isCharacterDevice() && gone.rdev === 0);
    assert.ok((await lstat(join(root, "etc/back"))).isDirectory());
    assert.ok((await lstat(join(root, "opt"))).isDirectory());
  });

  it("takes .. within the root, a whiteout as a device, and a last file without padding", async function () {
    if (!isRoot) this.skip();
    const archive = await packTar([
      { name: "gone", type: "character-device", devmajor: 0, devminor: 0 },
      { name: "a/../b", content: "text" },
    ]);
    await unpackLayer(Readable.from([archive.subarray(0, 1028)]), root);
    const gone = await lstat(join(root, "gone"));
    assert.ok(gone.isCharacterDevice() && gone.rdev === 0);
    assert.equal(await readFile(join(root, "b"), "utf8"), "text");
  });

  it("stops .. at the root of a file system, in names, hard links and whiteouts", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "../", type: "directory" },
      { name: "a/../../outside", content: "inside" },
      { name: "../../hard", type: "link", linkname: "../outside" },
      { name: "../.wh.layer" },
    ]);
    assert.deepEqual((await readdir(root)).sort(), ["hard", "layer", "outside"]);
    assert.equal(await readFile(join(root, "hard"), "utf8"), "inside");
  });

  it("lets a later entry replace an earlier one", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "x/inner", content: "1" },
      { name: "x", content: "now a file" },
      { name: "y", type: "symlink", linkname: "../../outside" },
      { name: "y", content: "a file, not through the link" },
    ]);
    assert.equal(await readFile(join(root, "x"), "utf8"), "now a file");
    assert.ok((await lstat(join(root, "y"))).isFile());
  });

  it("reads owners and times from PAX records", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "f", pax: { uid: "1000660000", gid: "2097152", mtime: "4102444800.5" } },
    ]);
    const { uid, gid, mtimeMs } = await lstat(join(root, "f"));
    assert.deepEqual([uid, gid, mtimeMs], [1000660000, 2097152, 4102444800500]);
  });

  const belowLinks = [
    { linkname: "usr/lib", name: "l/file", want: "usr/lib/file" },
    { linkname: "..", name: "l/outside", want: "outside" },
    { linkname: "absent/../../layer/..", name: "l/outside", want: "outside" },
    { linkname: "..", name: "l/l/.wh.outside", want: "outside" },
  ];
  for (const { linkname, name, want } of belowLinks) {
    it(`writes ${name} inside the root when a link to ${linkname} has replaced the folder l`, async function () {
      if (!isRoot) this.skip();
      await unpack([
        { name: "l/", type: "directory" },
        { name: "l", type: "symlink", linkname },
        { name },
      ]);
      assert.equal((await lstat(join(root, want))).size, 0);
    });
  }

  it("resolves absolute links, also for hard links, inside the root", async function () {
    if (!isRoot) this.skip();
    await unpack([
      { name: "a/l", type: "symlink", linkname: folder },
      { name: "a/l/outside", content: "inside" },
      { name: "hard", type: "link", linkname: "a/l/outside" },
    ]);
    assert.equal((await lstat(join(root, folder, "outside"))).nlink, 2);
  });

  const attacks: { name: string; entries: readonly TarEntry[]; code?: "RESOURCE_EXHAUSTED" }[] = [
    {
      name: "a loop of links",
      entries: [{ name: "l", type: "symlink", linkname: "l" }, { name: "l/file" }],
    },
    { name: "an entry below a file", entries: [{ name: "f" }, { name: "f/a/b" }] },
    { name: "an owner that is no number", entries: [{ name: "f", pax: { uid: "root" } }] },
    {
      name: "a hard link through a link",
      entries: [
        { name: "l", type: "symlink", linkname: ".." },
        { name: "h", type: "link", linkname: "l/outside" },
      ],
    },
    { name: "a hard link with ..", entries: [{ name: "h", type: "link", linkname: "../outside" }] },
    {
      name: "a hard link to nothing",
      entries: [{ name: "h", type: "link", linkname: "etc/absent" }],
    },
    { name: "a whiteout of ..", entries: [{ name: "a/.wh..." }] },
    { name: "a root that is a file", entries: [{ name: "./", type: "symlink", linkname: ".." }] },
    {
      name: "too many entries",
      entries: Array.from({ length: 101 }, (_, n) => ({ name: `f${n}` })),
      code: "RESOURCE_EXHAUSTED",
    },
  ];
  for (const { name, entries, code } of attacks) {
    for (const stopsAtRoot of [true, false]) {
      it(`refuses ${name} in a ${stopsAtRoot ? "layer" : "build context"}`, async function () {
        if (!isRoot) this.skip();
        await assert.rejects(unpack(entries, 1e9, stopsAtRoot), (error) =>
          isClusterError(error, code ?? "DATA_LOSS"),
        );
      });
    }
  }

  it("refuses a path above the root of a build context", async function () {
    if (!isRoot) this.skip();
    await assert.rejects(unpack([{ name: "a/../../outside", content: "x" }], 1e9, false), (error) =>
      isClusterError(error, "DATA_LOSS"),
    );
  });

  it("refuses archives that are too large, damaged or incomplete", async function () {
    if (!isRoot) this.skip();
    await assert.rejects(unpack([{ name: "f", content: "12345" }], 4), (error) =>
      isClusterError(error, "RESOURCE_EXHAUSTED"),
    );
    const whole = await packTar([{ name: "f", content: "x".repeat(5000) }]);
    for (const bytes of [Buffer.alloc(1024, "junk"), whole.subarray(0, 2000)]) {
      await assert.rejects(unpackLayer(Readable.from([bytes]), root), (error) =>
        isClusterError(error, "DATA_LOSS"),
      );
    }
  });
});

describe("layers and content", () => {
  let folder = "";
  beforeEach(() => {
    folder = tempFolder("layers");
  });

  it("stores content only under its actual digest", async () => {
    const store = new ContentStore(folder);
    await store.open();
    const digest = sha256(Buffer.from("hello"));
    assert.equal(await store.writeBytes(Buffer.from("hello"), { digest, size: 5 }), digest);
    for (const expected of [{ digest: sha256(Buffer.from("x")) }, { size: 4 }, { size: 6 }]) {
      await assert.rejects(store.writeBytes(Buffer.from("hello"), expected), (error) =>
        isClusterError(error, "DATA_LOSS"),
      );
    }
    assert.deepEqual(await readdir(join(folder, "blobs")), [digest.slice(7)]);
    assert.deepEqual(await readdir(join(folder, "tmp")), []);
  });

  it("creates a layer only if its diff id is correct", async function () {
    if (!isRoot) this.skip();
    const content = new ContentStore(folder);
    const layers = new LayerStore(folder, content);
    await content.open();
    await layers.open();
    const tar = await packTar([{ name: "f", content: "x" }]);
    const blob = await content.writeBytes(gzipSync(tar));
    const wrong = sha256(Buffer.from("other"));
    await assert.rejects(layers.ensure(wrong, blob), (error) => isClusterError(error, "DATA_LOSS"));
    assert.deepEqual(await readdir(join(folder, "l")), []);
    await Promise.all([layers.ensure(sha256(tar), blob), layers.ensure(sha256(tar), blob)]);
    assert.equal(await readFile(join(layers.path(sha256(tar)), "f"), "utf8"), "x");
    await layers.removeExcept(new Set(), new Set([layers.path(sha256(tar))]));
    assert.ok(await layers.has(sha256(tar)));
    await layers.removeExcept(new Set(), new Set());
    assert.ok(!(await layers.has(sha256(tar))));
  });

  it("classifies entries by their names", () => {
    const kind = (name: string) => classifyEntry(parseEntryPath(name)).kind;
    const names = ["a/b", "a/.wh.b", "a/.wh..wh..opq", ".wh..wh.aufs", "a/.whale"];
    assert.deepEqual(names.map(kind), ["plain", "whiteout", "opaque", "ignored", "plain"]);
    assert.deepEqual(parseEntryPath("/./a//b/"), ["a", "b"]);
    assert.throws(() => parseEntryPath("a/".repeat(300)));
  });

  it("shares an operation, and aborts it when all callers have gone", async () => {
    const shared = new SharedWork<string, string>();
    let begun = 0;
    let givenUp = false;
    const work = (report: (step: string) => void, signal: AbortSignal) => {
      begun += 1;
      return new Promise<string>((resolve) => {
        signal.addEventListener("abort", () => {
          givenUp = true;
        });
        setImmediate(() => report("step"));
        setImmediate(() => resolve("done"));
      });
    };
    const steps: string[] = [];
    const gone = new AbortController();
    const first = shared.run("k", { onProgress: (step) => steps.push(step) }, work);
    const second = shared.run("k", { onProgress: () => {}, signal: gone.signal }, work);
    gone.abort(new Error("gone"));
    await assert.rejects(second, /gone/);
    assert.deepEqual([await first, begun, givenUp, steps], ["done", 1, true, ["step"]]);
  });
});
