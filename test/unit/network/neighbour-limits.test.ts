import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { neighbourProblems } from "../../../src/doctor/neighbour-problems.ts";
import { raiseNeighbourLimits } from "../../../src/network/kernel/neighbour-limits.ts";

describe("the limits of the neighbour table", () => {
  it("are raised where they exist, and never lowered", () => {
    const root = mkdtempSync(join(tmpdir(), "skep-neighbours-"));
    try {
      const folder = join(root, "ipv6/neigh/default");
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, "gc_thresh2"), "512\n");
      writeFileSync(join(folder, "gc_thresh3"), "500000\n");
      raiseNeighbourLimits(silentLogger, root);
      const limits = readdirSync(folder).map((name) => readFileSync(join(folder, name), "utf8"));
      assert.deepEqual(limits.map(Number), [65_536, 500_000]);
    } finally {
      rmSync(root, { recursive: true });
    }
  });

  for (const [entries, entriesMax, hasOverflowed, want] of [
    [100, 1_024, false, undefined],
    [800, 1_024, false, "131072"],
    [100, 1_024, true, "131072"],
    [100, 131_072, true, undefined],
    [130_000, 131_072, false, "262144"],
  ] as const) {
    it(`should ${want ? `be ${want}` : "stay"} at ${entries} of ${entriesMax}${hasOverflowed ? " after an overflow" : ""}`, () => {
      const [found] = neighbourProblems({ family: "ipv4", entries, entriesMax, hasOverflowed });
      assert.equal(found?.remedy.match(/gc_thresh3=(\d+)/)?.[1], want);
    });
  }
});
