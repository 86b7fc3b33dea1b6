import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { emptyRow, RequestRows } from "../../../../../../src/platform/sites/model/request-rows.ts";
import {
  fileBytesMax,
  PathHistory,
  pack,
  periodMs,
  type RouteTops,
} from "../../../../../../src/platform/sites/worker/traffic/path-history.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../../../../support/folders.ts";

const dayMs = 86_400_000;

function topOf(paths: readonly string[], counts: object = {}) {
  const rows = new RequestRows();
  for (const path of paths)
    rows.add("203.0.113.7", path, { ...emptyRow(""), requests: 1, ...counts });
  return rows.top();
}

describe("the history of a node's paths", () => {
  let clock: FakeClock;
  let folder: string;
  let history: PathHistory;

  const open = () => {
    history = new PathHistory({ folder, clock, log: silentLogger });
    history.begin();
  };
  const add = (...paths: string[]) => history.add(clock.now(), [["shop", topOf(paths)]]);
  const pathsOf = async (agoMs: number, endAgoMs = 0, key = "shop") => {
    const top = await history.top(new Set([key]), clock.now() - agoMs, clock.now() - endAgoMs + 1);
    return top.paths
      .map(({ name, requests }) => `${name}:${requests}`)
      .sort((a, b) => a.localeCompare(b));
  };
  const files = () => readdirSync(folder).filter((name) => name !== "start");

  beforeEach(() => {
    [clock, folder] = [new FakeClock(), join(tempFolder("paths"), "paths")];
    open();
  });
  afterEach(() => history.stop());

  it("answers for a range and a route, also after a restart", async () => {
    add("/night");
    await history.stop();
    open();
    add("/night");
    await history.ageMs();
    await clock.advance(dayMs / 4);
    add("/morning");
    assert.deepEqual(await pathsOf(dayMs), ["/morning:1", "/night:2"]);
    assert.deepEqual(await pathsOf(dayMs, 2 * periodMs), ["/night:2"]);
    assert.deepEqual(await pathsOf(2 * periodMs), ["/morning:1"]);
    assert.deepEqual(await pathsOf(dayMs, 0, "blog"), []);
    assert.equal(await history.ageMs(), dayMs / 4);
  });

  it("writes no client's address", async () => {
    add("/a");
    await history.stop();
    const text = String(gunzipSync(readFileSync(join(folder, files().join()))));
    assert.match(text, /"\/a"/);
    assert.doesNotMatch(text, /203/);
  });

  it("deletes a period after a week, also without further requests", async () => {
    add("/old");
    await history.ageMs();
    await clock.advance(6.9 * dayMs);
    assert.deepEqual(await pathsOf(7 * dayMs), ["/old:1"]);
    await clock.advance(0.2 * dayMs);
    await history.ageMs();
    assert.deepEqual(files(), []);
  });

  it("goes on after a damaged file, and removes what a crash or a wrong clock has left", async () => {
    add("/lost");
    await history.stop();
    for (const name of [files().join(), "1.json.gz.tmp1-1", `${clock.now() + 9 * dayMs}.json.gz`])
      writeFileSync(join(folder, name), "damage");
    open();
    add("/new");
    assert.deepEqual(await pathsOf(dayMs), ["/new:1"]);
    assert.equal(files().length, 1);
  });

  it("fits any traffic into a file, and keeps the failing and the slow path of a quiet route", async () => {
    const noise = (count: number) =>
      Array.from({ length: count }, (_, n) => createHash("sha512").update(`${n}`).digest("base64"));
    const tops: RouteTops = [
      ...Array.from({ length: 20 }, (_, n): RouteTops[0] => [
        `flood${n}`,
        topOf(noise(2_000).slice(100 * n)),
      ]),
      ["quiet", topOf(["/a", "/a", "/b", "/b"], { timed: 1, sumMs: 1 })],
      ["quiet", topOf(["/failing"], { errors: 1 })],
      ["quiet", topOf(["/slow"], { timed: 1, sumMs: 900 })],
    ];
    const packed = await pack(tops);
    assert.ok(packed.length <= fileBytesMax);
    const kept = new Map<string, RouteTops[0][1]>(JSON.parse(String(gunzipSync(packed))));
    assert.match(JSON.stringify(kept.get("quiet")), /(?=.*\/failing)(?=.*\/slow)/);
    assert.equal(kept.get("flood0")?.total?.requests, 2_000);
    const manyRoutes = noise(3_000).map((key): RouteTops[0] => [key, topOf(["/"])]);
    assert.ok((await pack(manyRoutes)).length <= fileBytesMax);
  });
});
