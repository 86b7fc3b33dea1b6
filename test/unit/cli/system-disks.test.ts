import assert from "node:assert/strict";
import type { NodeDiskJson } from "../../../src/api/wire/disks.ts";
import { largestRows } from "../../../src/cli/system/system-disks.ts";
import { partOf } from "../../support/tables.ts";

describe("the largest items of system df", () => {
  it("begin with those of the fullest disk, even if others are larger", () => {
    const node = (Hostname: string, DiskFree: number, DiskSize: number, Size: number) =>
      partOf<NodeDiskJson>({
        Hostname,
        DiskFree,
        DiskSize,
        Largest: [{ Type: "container", Name: "x", Size }],
      });
    const rows = largestRows([
      node("a", 50, 100, 40),
      node("b", 90, 900, 700),
      node("c", 0, 10, 9),
    ]);
    assert.deepEqual(
      rows.map(([hostname]) => hostname),
      ["c", "b", "a"],
    );
  });
});
