import assert from "node:assert/strict";
import tar from "tar-stream";
import { HeaderBytes } from "../../../src/image/layers/header-bytes.ts";
import { feedTar } from "../../../src/image/layers/tar-feed.ts";
import { packTar } from "../../support/test-image.ts";

describe("HeaderBytes", () => {
  const key = "SCHILY.xattr.security.capability";
  const values = [Buffer.from([1, 0xc0, 10, 0x80]), Buffer.from([0xff, 0, 0, 2])] as const;

  for (const chunkBytes of [100, 512, 100_000]) {
    it(`restores binary attributes of an archive in chunks of ${chunkBytes} bytes`, async () => {
      const archive = await packTar([
        { name: "a", pax: { [key]: "AAAA" }, content: `41 ${key}=fake\n`.repeat(1000) },
        { name: "b", pax: { [key]: "BBBB" } },
      ]);
      archive.set(values[0], archive.indexOf("AAAA"));
      archive.set(values[1], archive.indexOf("BBBB"));
      async function* chunks() {
        for (let at = 0; at < archive.length; at += chunkBytes)
          yield archive.subarray(at, at + chunkBytes);
      }
      const headers = new HeaderBytes();
      const extract = tar.extract();
      void feedTar(headers.watch(chunks()), extract);
      const found: unknown[] = [];
      for await (const entry of extract) {
        found.push(new Map(Object.entries(headers.restore(entry.header).pax ?? {})).get(key));
        entry.resume();
      }
      assert.deepEqual(found, values);
    });
  }
});
