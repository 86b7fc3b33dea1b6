import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { flagsFor } from "../../../src/base/heap.ts";

const megabyte = 1_000_000;

describe("a heap's flags", () => {
  const reducer = "--gc-memory-reducer-start-delay-ms=";
  const growing = "--heap-growing-percent=";
  const table: { name: string; megabytes: number; want: string[] }[] = [
    {
      name: "V8's defaults for a small heap",
      megabytes: 30,
      want: [`${reducer}8000`, `${growing}0`],
    },
    { name: "100,000 tasks", megabytes: 100, want: [`${reducer}2147483647`, `${growing}75`] },
    {
      name: "V8's default growth for a very large heap",
      megabytes: 900,
      want: [`${reducer}2147483647`, `${growing}0`],
    },
  ];
  for (const { name, megabytes, want } of table) {
    it(name, () => assert.deepEqual(flagsFor(megabytes * megabyte), want));
  }

  it("are known to this V8", () => {
    const flags = table.flatMap(({ megabytes }) => flagsFor(megabytes * megabyte));
    // V8 says so on its standard error, and goes on.
    const { stderr } = spawnSync(process.execPath, [...flags, "-e", ""], { encoding: "utf8" });
    assert.equal(stderr, "");
  });
});
