import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { decompress } from "../../../src/image/layers/decompress.ts";

const text = Buffer.from("text ".repeat(1000));
const [start, rest] = [text.subarray(0, 7), text.subarray(7)];
/** Layers of zstd:chunked keep their index in such frames (RFC 8878 §3.1.2). */
const skippable = Buffer.from("502a4d1802000000abcd", "hex");

function read(parts: readonly Buffer[]): Promise<Buffer> {
  return buffer(decompress(Readable.from([Buffer.concat(parts)])));
}

describe("decompress", () => {
  for (const { name, given } of [
    { name: "plain data", given: [text] },
    { name: "gzip", given: [gzipSync(text)] },
    { name: "zstd", given: [zstdCompressSync(text)] },
    { name: "zstd in two frames", given: [zstdCompressSync(start), zstdCompressSync(rest)] },
    {
      name: "zstd with skippable frames",
      given: [skippable, zstdCompressSync(start), skippable, zstdCompressSync(rest), skippable],
    },
  ]) {
    it(`reads ${name}`, async () => assert.deepEqual(await read(given), text));
  }

  for (const { name, given } of [
    { name: "gzip", given: [gzipSync(text).subarray(0, 40)] },
    { name: "zstd", given: [zstdCompressSync(text).subarray(0, -3)] },
    {
      name: "zstd in its second frame",
      given: [zstdCompressSync(start), zstdCompressSync(rest).subarray(0, -3)],
    },
  ]) {
    it(`reports truncated ${name}`, () => assert.rejects(read(given), { code: "DATA_LOSS" }));
  }
});
