import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { ArchiveThread } from "../../../../src/worker/containers/archive-thread.ts";
import { readFiles, tempFolder, writeFiles } from "../../../support/folders.ts";
import { packTar } from "../../../support/images/test-image.ts";
import { until } from "../../../support/until.ts";

type Entries = Parameters<typeof packTar>[0];

const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
const file = (name: string, content = "new") => ({ name, content });
const link = (name: string, linkname: string) => ({ name, type: "link", linkname }) as const;
const symlink = (name: string, linkname: string) => ({ name, type: "symlink", linkname }) as const;

for (const isAtomic of [false, true]) {
  describe(`an archive that is written ${isAtomic ? "atomically" : "in place"}`, () => {
    const thread = new ArchiveThread();
    const write = (root: string, source: AsyncIterable<Buffer>, path = "/", by = thread) =>
      by.write({ root, path, isReadOnly: false }, source, {
        noOverwriteDirNonDir: false,
        owner,
        isAtomic,
        needsEnd: isAtomic,
      });
    const unpack = async (root: string, entries: Entries, path?: string) =>
      await write(root, Readable.from([await packTar(entries)]), path);
    const rootWith = (files: Record<string, string> = {}) => writeFiles(tempFolder("root"), files);

    const rows: Record<string, [Record<string, string>, Entries, Record<string, string>]> = {
      "keeps the last of two entries": [{ a: "old" }, [file("a", "1"), file("a", "2")], { a: "2" }],
      "links to the new version of a file": [
        { a: "old", b: "old" },
        [file("a"), link("b", "a"), link("b", "a")],
        { a: "new", b: "new" },
      ],
      "replaces a file of its own by a folder": [
        { a: "old" },
        [file("a"), { name: "a", type: "directory", mode: 0o755 }, file("a/b")],
        { "a/b": "new" },
      ],
      "replaces a folder that it has written to": [
        { "d/e/a": "old", other: "old" },
        [file("d/e/a"), link("d", "other")],
        { d: "old", other: "old" },
      ],
      "replaces a folder of its own by a link": [
        { a: "old" },
        [{ name: "d", type: "directory", mode: 0o755 }, file("d/b"), link("d", "a")],
        { a: "old", d: "old" },
      ],
      "stays in the root with dots": [{}, [file("../../a")], { a: "new" }],
    };
    for (const [name, [given, entries, want]] of Object.entries(rows))
      it(name, async () => {
        const root = rootWith(given);
        await unpack(root, entries);
        assert.deepEqual(readFiles(root), want);
      });

    it("follows a link that it has changed, inside the root", async () => {
      const root = rootWith({ "x/.keep": "", "y/.keep": "" });
      await unpack(root, [symlink("l", "/x"), file("l/a"), symlink("l", "../../y"), file("l/b")]);
      assert.deepEqual(readdirSync(join(root, "x")), [".keep", "a"]);
      assert.deepEqual(readdirSync(join(root, "y")), [".keep", "b"]);
    });

    it("gives folders their times, although it writes into them", async () => {
      const root = rootWith({ "old/a": "" });
      const folders = ["old", "new", "new/inner"];
      await unpack(
        root,
        folders.flatMap((name) => [{ name, type: "directory", mode: 0o755 }, file(`${name}/a`)]),
      );
      const times = folders
        .flatMap((name) => [name, `${name}/a`])
        .map((name) => statSync(join(root, name)).mtimeMs);
      assert.equal(new Set(times).size, 1);
    });

    it(`is ${isAtomic ? "refused" : "accepted"} if it is cut between entries`, async () => {
      const archive = await packTar([file("a"), file("b")]);
      for (const length of [520, 1_024]) {
        const [root, source] = [rootWith(), Readable.from([archive.subarray(0, length)])];
        if (isAtomic) await assert.rejects(write(root, source), /damaged or not a tar file/);
        else await write(root, source);
        assert.deepEqual(readFiles(root), isAtomic ? {} : { a: "new" });
      }
    });

    it("refuses a path through a link whose target is not in the root", async () => {
      const [root, outside] = [rootWith(), rootWith()];
      symlinkSync(outside, join(root, "l"));
      await assert.rejects(unpack(root, [file("l/new/a")]), {
        code: "INVALID_ARGUMENT",
        message: /^\/l is a symbolic link to ".*", which does not exist/,
      });
      assert.deepEqual(readdirSync(outside), []);
    });

    it("says that its destination is missing", () =>
      assert.rejects(unpack(rootWith(), [], "/none"), {
        code: "NOT_FOUND",
        details: { missing: "file" },
      }));

    it("may have more files and folders than a batch, and closes them", async () => {
      const root = rootWith();
      const names = Array.from({ length: 1_500 }, (_, at) => `${at < 300 ? at : "rest"}/${at}`);
      await unpack(root, []);
      const before = readdirSync("/proc/self/fd").length;
      await unpack(root, [...names.map((name) => file(name, name)), link("last", "0/0")]);
      assert.equal(readdirSync("/proc/self/fd").length, before);
      assert.equal(statSync(join(root, "last")).nlink, 2);
      const want = Object.fromEntries(names.map((name) => [name, name]));
      assert.deepEqual(readFiles(root), { ...want, last: "0/0" });
    });

    it("may be compressed, and larger than the thread's buffer", async () => {
      const [root, content] = [rootWith(), randomBytes(4 * 2 ** 20).toString("base64")];
      const archive = await packTar([file("a", content)]);
      await write(root, Readable.from([gzipSync(archive, { level: 1 })]));
      assert.ok(readFileSync(join(root, "a"), "utf8") === content);
    });

    it("shows its whole files while its source pauses, and no part of one after a failure", async () => {
      const [root, source] = [rootWith({ b: "old" }), new PassThrough()];
      const written = write(root, source);
      source.write((await packTar([file("a"), file("b", "x".repeat(9_000))])).subarray(0, 4_096));
      await until("the first file", 20_000, async () => existsSync(join(root, "a")));
      source.destroy(new Error("the client has gone"));
      await assert.rejects(written, /the client has gone/);
      assert.deepEqual(readFiles(root), { a: "new", b: "old" });
    });

    /** Resolves while a copy has half of the file b under a temporary name. */
    const startCopy = async (by: ArchiveThread) => {
      const [root, source] = [rootWith({ b: "old" }), new PassThrough()];
      const archive = await packTar([file("b", "x".repeat(9_000))]);
      const written = write(root, source, "/", by);
      source.write(archive.subarray(0, 4_096));
      await until("a temporary file", 20_000, async () => readdirSync(root).length === 2);
      return { root, written, finish: () => source.end(archive.subarray(4_096)) };
    };

    it("has left no temporary file when its thread has stopped", async () => {
      const stopped = new ArchiveThread();
      const { root, written } = await startCopy(stopped);
      const refused = assert.rejects(written, /the daemon is stopping/);
      await stopped.stop();
      assert.deepEqual(readFiles(root), { b: "old" });
      await refused;
    });

    it("removes the temporary files of a crashed daemon", async () => {
      const kept = { ".skep-files": "ledger", "d/.skep-1-mine-1": "user's" };
      const left = `.skep-1-${randomUUID()}`;
      const root = rootWith({
        ...kept,
        a: "old",
        "d/b": "old",
        [`${left}-1`]: "",
        [`d/${left}-2`]: "",
      });
      await unpack(root, [file("a"), file("d/b")]);
      assert.deepEqual(readFiles(root), { ...kept, a: "new", "d/b": "new" });
    });

    it("spares the temporary files of a copy in another thread", async () => {
      const { root, written, finish } = await startCopy(new ArchiveThread());
      await unpack(root, [file("b")]);
      finish();
      await written;
      assert.deepEqual(readFiles(root), { b: "x".repeat(9_000) });
    });

    it("is refused before its source ends, if it is damaged", async () => {
      const source = new PassThrough();
      source.write(Buffer.alloc(1_024, "x"));
      await assert.rejects(write(rootWith(), source), /damaged or not a tar file/);
    });
  });
}
