import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readTar } from "../../../src/base/tar/read-tar.ts";
import { tempFolder } from "../../support/folders.ts";
import { packTar } from "../../support/images/test-image.ts";

describe("readTar", () => {
  /** Reads the archive from one buffer, which each chunk overwrites. */
  async function entriesOf(archive: Buffer, chunkBytes = 700) {
    async function* chunks() {
      const reused = Buffer.alloc(chunkBytes);
      for (let at = 0; at < archive.length; at += chunkBytes)
        yield reused.subarray(0, archive.copy(reused, 0, at));
    }
    const entries = [];
    for await (const { header, content } of readTar(chunks())) {
      let text = "";
      for await (const piece of content) text += piece;
      entries.push({ ...header, text });
    }
    return entries;
  }

  for (const chunkBytes of [100, 512, 100_000]) {
    it(`keeps binary attributes of an archive in chunks of ${chunkBytes} bytes`, async () => {
      const key = "SCHILY.xattr.security.capability";
      const values = [Buffer.from([1, 0xc0, 10, 0x80]), Buffer.from([0xff, 0, 0, 2])] as const;
      const archive = await packTar([
        { name: "a", pax: { [key]: "AAAA" }, content: `41 ${key}=fake\n`.repeat(1000) },
        { name: "b", pax: { [key]: "BBBB" } },
      ]);
      archive.set(values[0], archive.indexOf("AAAA"));
      archive.set(values[1], archive.indexOf("BBBB"));
      const found = (await entriesOf(archive, chunkBytes)).map(({ pax }) => pax.get(key));
      assert.deepEqual(found, values);
    });
  }

  const formats = [
    { format: "gnu", uid: 3_000_000_000, seconds: -86_400, linkname: "t".repeat(300) },
    { format: "pax", uid: 3_000_000_000, seconds: 9_000_000_000, linkname: "ü".repeat(300) },
    { format: "ustar", uid: 1000, seconds: 1_700_000_000, linkname: "t".repeat(100) },
  ];
  for (const { format, uid, seconds, linkname } of formats) {
    it(`reads long names and large numbers in GNU tar's format ${format}`, async () => {
      const folder = tempFolder("tar");
      const name = `${"d".repeat(120)}/${"f".repeat(100)}`;
      mkdirSync(join(folder, "d".repeat(120)));
      writeFileSync(join(folder, name), "text");
      symlinkSync(linkname, join(folder, "link"));
      const flags = [`--format=${format}`, `--owner=me:${uid}`, `--mtime=@${seconds}`];
      const archive = execFileSync("tar", ["-c", ...flags, name, "link"], { cwd: folder });
      const [file, link] = await entriesOf(archive);
      assert.deepEqual(
        [file?.name, file?.text, file?.uid, file?.mtimeMs, link?.type, link?.linkname],
        [name, "text", uid, seconds * 1000, "symlink", linkname],
      );
    });
  }

  it("takes a last file without padding, but not one that is cut off", async () => {
    const archive = await packTar([{ name: "f", content: "text" }]);
    assert.equal((await entriesOf(archive.subarray(0, 516)))[0]?.text, "text");
    await assert.rejects(entriesOf(archive.subarray(0, 515)), /ends too early/);
  });

  for (const size of ["-1", "1.5", "x", "1e30"]) {
    it(`refuses the size ${size}`, async () => {
      await assert.rejects(
        entriesOf(await packTar([{ name: "f", pax: { size } }])),
        /invalid size/,
      );
    });
  }
});
