import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { decompress } from "../../../src/image/layers/decompress.ts";

const text = Buffer.from("text ".repeat(1000));
const parts = [text.subarray(0, 7), text.subarray(7)];
/** Layers of zstd:chunked keep their index in such frames (RFC 8878 §3.1.2). */
const skippable = Buffer.from("502a4d1802000000abcd", "hex");

function read(...chunks: readonly Buffer[]): Promise<Buffer> {
  return buffer(decompress(Readable.from(chunks.filter(({ length }) => length > 0))));
}

describe("decompress", () => {
  const frames = parts.map((part) => zstdCompressSync(part));
  const members = parts.map((part) => gzipSync(part));

  for (const { name, given } of [
    { name: "gzip in two members", given: members },
    { name: "gzip with the padding of a tape", given: [...members, Buffer.alloc(20)] },
    { name: "zstd in two frames", given: frames },
    {
      name: "zstd with skippable frames",
      given: [skippable, ...frames.flatMap((frame) => [frame, skippable])],
    },
  ]) {
    it(`reads ${name}, wherever the stream is split`, async () => {
      const bytes = Buffer.concat(given);
      for (let at = 0; at < bytes.length; at += 1)
        assert.deepEqual(await read(bytes.subarray(0, at), bytes.subarray(at)), text, `at ${at}`);
    });
  }

  it("passes plain data on", async () => assert.deepEqual(await read(text), text));

  for (const [name, [first = text, second = text]] of Object.entries({
    gzip: members,
    zstd: frames,
  })) {
    it(`reports ${name} that ends within its second part`, async () => {
      for (let at = 1; at < second.length; at += 1) {
        const reading = read(Buffer.concat([first, second.subarray(0, at)]));
        await assert.rejects(reading, { code: "DATA_LOSS" }, `at ${at}`);
      }
    });

    it(`reports ${name} whose second part has a damaged header`, async () => {
      const damaged = [first, Buffer.from("X"), second.subarray(1)];
      await assert.rejects(read(...damaged), { code: "DATA_LOSS" });
      await assert.rejects(read(Buffer.concat(damaged)), { code: "DATA_LOSS" });
    });
  }
});
