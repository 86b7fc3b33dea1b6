import assert from "node:assert/strict";
import type { Cipher } from "../../../../src/raft/storage/cipher.ts";
import { decodeBatch, encodeBatch } from "../../../../src/raft/storage/codec.ts";

const cipher: Cipher = {
  encrypt: (plain) => Buffer.from(plain),
  open: (encrypted) => Buffer.from(encrypted),
  isCurrent: () => true,
};

describe("a record of log entries", () => {
  // The first entry of a term has no data. Its empty buffer may have no memory, or be part of a larger one.
  for (const { name, data } of [
    { name: "an empty array", data: new Uint8Array(0) },
    { name: "an empty array buffer", data: new Uint8Array(new ArrayBuffer(0)) },
    { name: "a part of an empty buffer", data: Buffer.alloc(0).subarray(0, 0) },
    { name: "the end of a larger buffer", data: Buffer.from([1, 2]).subarray(2) },
    { name: "some bytes", data: Buffer.from([1, 2]) },
  ]) {
    it(`has the same checksums after it is read, with ${name} in it`, () => {
      const entries = [1, 2].map((at) => ({
        index: 6 + at,
        term: at,
        type: "normal" as const,
        data,
      }));
      const { value, chains } = encodeBatch(entries, 77, cipher);
      const read = decodeBatch(7, value, cipher);
      assert.deepEqual([read.chain, read.chains], [77, chains]);
    });
  }
});
