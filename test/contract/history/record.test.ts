import assert from "node:assert/strict";
import { readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { queryTimeSeries } from "../../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import { settle } from "../../support/fakes/fake-clock.ts";
import { fillHistory } from "../../support/history/made-up-days.ts";
import {
  aReading,
  midnightMs,
  RecordingManagers,
} from "../../support/history/recording-managers.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const always = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY };

describe("the managers' record", () => {
  let managers: RecordingManagers;

  const lead = (name: string, values: number[], everyMs = 10_000) =>
    managers.lead(
      name,
      values.map((cpu) => [aReading({ cpu })]),
      everyMs,
    );
  const curve = async (name: string, spanMs: number, points = 400, sinceMs = midnightMs) => {
    const { subjects, stepMs } = await queryTimeSeries(managers.of(name), {
      sinceMs,
      untilMs: sinceMs + spanMs,
      points,
    });
    const { means = [], peaks = [] } = subjects[0]?.curves[0] ?? {};
    return { stepMs, means, peaks };
  };
  const files = (pattern: RegExp): string[] =>
    readdirSync(managers.folder("a"), { recursive: true, encoding: "utf8" })
      .filter((path) => pattern.test(path))
      .map((path) => join(managers.folder("a"), path));
  const restart = async (name: string): Promise<void> => {
    await managers.stop(name);
    await managers.start(name).maintain();
  };

  beforeEach(() => {
    managers = new RecordingManagers();
    managers.start("a");
  });
  afterEach(() => managers.destroy());

  it("passes to a new manager from one that leaves, and gives up one that is gone", async () => {
    await lead("a", [1, 9]);
    await managers.start("b").inherit("a");
    await managers.stop("a");
    await managers.of("b").inherit("a");
    assert.deepEqual((await curve("b", 20_000)).means, [1, 9]);
  });

  it("keeps a lost leader's last reading, shows the gap, and completes its steps", async () => {
    managers.start("b");
    await lead("a", [1, 9]);
    await managers.stop("a");
    managers.nowMs += 10_000;
    await lead("b", [2]);
    assert.deepEqual((await curve("b", 40_000)).means, [1, 9, Number.NaN, 2]);
    const day = { stepMs: dayMs, means: [4], peaks: [9] };
    assert.deepEqual(await curve("b", dayMs, 1), day);
    managers.nowMs += dayMs;
    await lead("b", [0]);
    assert.equal((await managers.of("b").keys("curves-12h", always)).length, 2);
    assert.deepEqual(await curve("b", dayMs, 1), day);
  });

  it("is whole on a new leader at once, which then copies it", async () => {
    await lead("a", [1, 2]);
    managers.start("b");
    await lead("b", [3]);
    assert.deepEqual((await curve("b", 30_000)).means, [1, 2, 3]);
    await managers.of("b").maintain();
    await managers.stop("a");
    await restart("b");
    assert.deepEqual((await curve("b", 30_000)).means, [1, 2, 3]);
  });

  it("has coarser steps, with the peak, once the fine ones have expired", async () => {
    await lead("a", [1, 7, 1]);
    managers.nowMs = midnightMs + hourMs;
    await lead("a", new Array(170).fill(1), 60_000);
    await managers.of("a").maintain();
    assert.deepEqual(await curve("a", 30_000), { stepMs: 60_000, means: [3], peaks: [7] });
    assert.equal((await curve("a", 30_000, 400, managers.nowMs - hourMs)).stepMs, 10_000);
  });

  for (const days of [365, -365]) {
    it(`loses nothing when the clock jumps by ${days} days and back, with restarts`, async () => {
      await lead("a", [1, 2]);
      managers.nowMs += days * dayMs;
      await lead("a", [5]);
      await restart("a");
      managers.nowMs -= days * dayMs;
      await lead("a", [3]);
      await restart("a");
      assert.deepEqual((await curve("a", 40_000)).means, [1, 2, Number.NaN, 3]);
      assert.deepEqual((await curve("a", dayMs, 1)).means, [2]);
      assert.deepEqual((await curve("a", dayMs, 1, midnightMs + days * dayMs)).means, [5]);
    });
  }

  it("keeps both passes of a time that the clock repeats", async () => {
    await lead("a", [8, 8], 60_000);
    managers.nowMs = midnightMs;
    await lead("a", [2, 2, 2], 60_000);
    assert.deepEqual(await curve("a", 180_000, 3), {
      stepMs: 60_000,
      means: [5, 5, 2],
      peaks: [8, 8, 2],
    });
  });

  const overwrite = (path: string) => writeFileSync(path, Buffer.alloc(statSync(path).size, 0xa5));
  const remove = (path: string) => rmSync(path, { recursive: true });
  const replace = (path: string): void => {
    remove(path);
    writeFileSync(path, "");
  };
  const damages: [string, RegExp, (path: string) => void][] = [
    ["overwritten tables", /\.ldb$/, overwrite],
    ["empty tables", /\.ldb$/, (path) => truncateSync(path)],
    ["garbage in all files", /\d\/./, overwrite],
    ["a deleted folder", /^readings$/, remove],
    ["a file in place of a folder", /^readings$/, replace],
  ];
  for (const [name, pattern, harm] of damages) {
    for (const runs of [true, false]) {
      it(`heals after ${name} on a ${runs ? "running" : "stopped"} manager`, async () => {
        managers.start("b");
        await lead("a", [1]);
        await restart("a");
        await lead("a", [2]);
        if (!runs) await managers.stop("a");
        assert.notDeepEqual(files(pattern), []);
        for (const path of files(pattern)) harm(path);
        if (!runs) managers.start("a");
        await lead("a", [3]);
        assert.deepEqual((await curve("a", 30_000)).means, [1, 2, 3]);
        await managers.of("a").maintain();
        await managers.stop("b");
        await restart("a");
        assert.deepEqual((await curve("a", 30_000)).means, [1, 2, 3]);
      });
    }
  }

  it("saves the rows of a single manager whose manifest is damaged", async () => {
    await lead("a", [1, 2]);
    await managers.stop("a");
    for (const path of files(/MANIFEST/)) overwrite(path);
    managers.start("a");
    assert.deepEqual((await curve("a", 20_000)).means, [1, 2]);
  });

  it("does not keep a file for each rare row", async () => {
    for (let row = 0; row < 20; row += 1) {
      managers
        .of("a")
        .write("journal", [{ timeMs: midnightMs + row, id: "", value: Buffer.from("x") }]);
      await restart("a");
    }
    assert.ok(files(/\.ldb$/).length <= 8);
    assert.equal((await managers.of("a").keys("journal", always)).length, 20);
  });

  it("leaves the last room of a disk alone, and writes the rows when there is more", async () => {
    managers.disks.set("a", Promise.resolve({ totalBytes: 1e10, freeBytes: 1e6 }));
    await lead("a", [1, 2]);
    assert.deepEqual([files(/\.log$/), (await curve("a", 20_000)).means], [[], [1, 2]]);
    managers.disks.clear();
    await lead("a", [3]);
    await restart("a");
    assert.deepEqual((await curve("a", 30_000)).means, [1, 2, 3]);
  });

  it("reads from another manager while its disk stalls", async () => {
    managers.start("b");
    await lead("a", [1]);
    let resume = (): void => {};
    managers.disks.set(
      "a",
      new Promise((resolve) => {
        resume = () => resolve({ totalBytes: 1e11, freeBytes: 1e11 });
      }),
    );
    managers.of("a").write("journal", [{ timeMs: midnightMs, id: "", value: Buffer.from("x") }]);
    await managers.of("b").flush();
    await settle();
    await managers.of("b").flush();
    await managers.clock.run(10_000);
    await lead("a", [2]);
    assert.deepEqual((await curve("a", 20_000)).means, [1, 2]);
    await managers.stop("b");
    await assert.rejects(curve("a", 20_000), /cannot read its history.*disk does not answer/);
    resume();
    await settle();
    await lead("a", [3]);
    await restart("a");
    assert.deepEqual((await curve("a", 30_000)).means, [1, 2, 3]);
  });

  it("reads and copies many rows in order, in both directions", async () => {
    const times = Array.from({ length: 4_500 }, (_, index) => midnightMs - index * 30_000);
    managers.of("a").write(
      "journal",
      times.map((timeMs) => ({ timeMs, id: "x", value: Buffer.from("x") })),
    );
    await managers.of("a").flush();
    await managers.start("b").maintain();
    await managers.stop("a");
    for (const isNewestFirst of [true, false]) {
      const read: number[] = [];
      for await (const { timeMs } of managers.of("b").read("journal", { ...always, isNewestFirst }))
        read.push(timeMs);
      assert.deepEqual(read, isNewestFirst ? times : times.toReversed());
    }
  });

  it("gives each range of a month the finest steps that it still has", async () => {
    await fillHistory(managers.folder("root"), {
      days: 30,
      untilMs: midnightMs,
      readingsAt: () => [aReading({ cpu: 1 })],
    });
    const name = "root/swarm/history";
    await managers.stop("a");
    await managers.start(name).maintain();
    const ages = [
      [1, 10],
      [20, 60],
      [100, 300],
      [700, 1_800],
    ] as const;
    for (const [hours, seconds] of ages) {
      const { means } = await curve(name, hourMs, 400, midnightMs - hours * hourMs);
      assert.deepEqual(means, new Array(3_600 / seconds).fill(1));
    }
    assert.deepEqual(
      (await curve(name, 30 * dayMs, 400, midnightMs - 30 * dayMs)).means,
      new Array(360).fill(1),
    );
  });
});
