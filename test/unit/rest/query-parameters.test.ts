import assert from "node:assert/strict";
import { decodeWarnings } from "../../../src/api/wire/warning-header.ts";
import { staleEntries } from "../../../src/builder/cache/stale-entries.ts";
import { restBench } from "./support.ts";

describe("parameters of the query", () => {
  it("get a warning if they have no effect, and are refused if that would mislead", async () => {
    const { request } = restBench();
    const { headers } = await request("GET", "/images/json?manifests=1&identity=0&later=1");
    assert.deepEqual(decodeWarnings(headers["warning"] ?? ""), [
      "manifests is ignored: an image has one platform",
      "later is ignored: this daemon does not know it",
    ]);
    for (const path of [
      "/containers/x/start?checkpoint=a",
      "/build?squash=1",
      "/build?outputs=[1]",
    ]) {
      assert.equal((await request("POST", path)).status, 501, path);
    }
  });

  const filter = (name: string, value: string) => `filters={"${name}":["${value}"]}`;
  const prunes: [query: string, isRemoved: boolean][] = [
    ["all=1&keep-storage=0", true],
    ["keep-storage=1000", false],
    ["max-used-space=999", true],
    [filter("until", "2h"), false],
    [filter("unused-for", "30m"), true],
    [filter("label", "a=b"), false],
    [filter("label!", "a=b"), true],
  ];
  for (const [query, isRemoved] of prunes) {
    it(`${isRemoved ? "remove" : "keep"} a build cache of 1000 bytes and an hour: ${query}`, async () => {
      const { request, backend, clock } = restBench();
      const entry = { bytes: 1000, createdMs: 0, usedMs: clock.now() - 3_600_000, isInUse: false };
      backend.node.builder.prune = async (given = {}) => staleEntries([entry], given).length * 1000;
      const { json } = await request("POST", `/build/prune?${query}`);
      assert.deepEqual(json(), { CachesDeleted: null, SpaceReclaimed: isRemoved ? 1000 : 0 });
    });
  }
});
