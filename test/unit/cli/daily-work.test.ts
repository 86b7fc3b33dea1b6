import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import tar from "tar-stream";
import type { LogLineJson } from "../../../src/api/wire/log-line.ts";
import { parsePorts } from "../../../src/cli/exec/forward.ts";
import { sortedByTime } from "../../../src/cli/logs/sort-lines.ts";
import { resolveShortName, shadowedName } from "../../../src/cli/project/short-names.ts";
import { goesInside } from "../../../src/cli/volume/copy.ts";
import { CopyProgress } from "../../../src/cli/volume/copy-progress.ts";
import { unpackTo } from "../../../src/cli/volume/unpack-to.ts";
import { SeenLines } from "../../../src/client/text/seen-lines.ts";
import { startOrder } from "../../../src/operations/services/stop-and-start.ts";
import { tempFolder } from "../../support/folders.ts";

describe("short names", () => {
  const existing = new Map(
    Object.entries({ shop_web: "shop", shop_db: "shop", db: "", shop_eu_web: "shop_eu" }),
  );
  for (const [name, isExplicit, want] of [
    ["web", false, "shop_web"],
    ["db", false, "db"],
    ["db", true, "shop_db"],
    ["shop_web", true, "shop_web"],
    ["eu_web", false, "eu_web"],
    ["ab", false, "ab"],
    ["ab", true, "shop_ab"],
    ["4xmq1v2dgexl", true, "4xmq1v2dgexl"],
  ] as const) {
    it(`take ${name}${isExplicit ? " with -p" : ""} for ${want}`, () => {
      assert.equal(resolveShortName(name, { stack: "shop", isExplicit }, existing), want);
    });
  }

  for (const [name, isExplicit, want] of [
    ["db", false, "shop_db"],
    ["db", true, undefined],
    ["shop_db", false, undefined],
    ["web", false, undefined],
    ["shop_eu_web", false, undefined],
  ] as const) {
    it(`find ${name}${isExplicit ? " with -p" : ""} ${want ? "ambiguous" : "clear"}`, () => {
      assert.equal(shadowedName(name, { stack: "shop", isExplicit }, existing), want);
    });
  }
});

describe("merged logs", () => {
  const line = (second: number, TaskID = "a", Text = ""): LogLineJson => {
    const Time = new Date(second * 1000).toISOString();
    return { Time, TaskID, Text, Service: "web", Task: "web.1", NodeID: "n", Stream: "stdout" };
  };

  it("are sorted beyond the limit of memory, with equal times in their order", async () => {
    const lines = Array.from({ length: 5000 }, (_, at) =>
      line((at * 7) % 31, "a", `${at}\u2028ä\r`),
    );
    // Each run has several batches, and equal times on both sides of their borders.
    const sorted = sortedByTime(Readable.from(lines.map((one) => [one])), 400_000);
    assert.deepEqual(
      (await Array.fromAsync(sorted)).flat(),
      lines.toSorted((a, b) => Date.parse(a.Time) - Date.parse(b.Time)),
    );
  });

  for (const [name, isTailed, next, want] of [
    ["the last line again", false, line(5), false],
    ["a later line", false, line(6), true],
    ["an earlier line of a log that was missing", false, line(4, "b"), true],
    ["an earlier line of a log that --tail left out", true, line(4, "b"), false],
    ["a new task", true, line(6, "b"), true],
  ] as const) {
    it(`${want ? "show" : "drop"} ${name}`, () => {
      const seen = new SeenLines(isTailed);
      seen.add(line(5));
      assert.equal(seen.resume().isNew(next), want);
    });
  }
});

describe("the order of a start", () => {
  it("follows dependencies, also through services that are not named", () => {
    const needs = new Map(Object.entries({ web: ["api"], api: ["db"] }));
    assert.deepEqual(startOrder(["web", "stray", "db"], needs), [["stray", "db"], ["web"]]);
  });
});

describe("ports to forward", () => {
  it("are read", () => {
    const ports = ["80", "8080:80", ":80/tcp"].map((text) => Object.values(parsePorts(text)));
    assert.deepEqual(ports, [
      [80, 80],
      [8080, 80],
      [0, 80],
    ]);
  });
  for (const text of ["0", "65536", "70000:80", "53/udp", "0.0.0.0:80:80", "http", "80:"])
    it(`exclude ${text}`, () => assert.throws(() => parsePorts(text), /a TCP port/));
});

describe("a copy", () => {
  for (const [path, want] of Object.entries({
    a: true,
    "a/": true,
    "a/.": false,
    ".": false,
    "v:/": false,
    "v:/a.": true,
  })) {
    it(`of ${path} brings ${want ? "the folder" : "its content"}`, () => {
      assert.equal(goesInside({ path, kind: "folder" }, { path: "b", kind: "folder" }), want);
    });
  }

  for (const name of ["./../beside/file", "./link/file"]) {
    it(`does not unpack ${name} outside of its target`, async () => {
      const folder = tempFolder("copy");
      mkdirSync(join(folder, "beside"));
      const pack = tar.pack();
      pack.entry({ name: "./", type: "directory" });
      pack.entry({ name: "./link", type: "symlink", linkname: "../beside" });
      pack.entry({ name }, "text");
      pack.finalize();
      await assert.rejects(
        unpackTo(join(folder, "target"), Readable.from(pack), new CopyProgress(true)),
        /is outside of its folders/,
      );
      assert.deepEqual(readdirSync(join(folder, "beside")), []);
    });
  }
});
