import assert from "node:assert/strict";
import { blockBytesFor } from "../../../../../src/platform/storage/worker/rsync/options.ts";

describe("the blocks of a move's last pass", () => {
  const gib = 2 ** 30;
  for (const [largestBytes, want] of [
    [0, 1024],
    [gib, 1024],
    [gib + 1, 2048],
    [128 * gib, 131_072],
    [4096 * gib, 131_072],
  ] as const) {
    it(`have ${want} bytes if the largest file has ${largestBytes}`, () =>
      assert.equal(blockBytesFor(largestBytes), want));
  }
});
