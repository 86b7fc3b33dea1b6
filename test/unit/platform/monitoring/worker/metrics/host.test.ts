import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sleep } from "../../../../../../src/base/clock.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import {
  hostUsageBetween,
  readHostCounters,
} from "../../../../../../src/platform/monitoring/worker/metrics/host-counters.ts";
import { PressureTracker } from "../../../../../../src/platform/monitoring/worker/metrics/pressure-tracker.ts";
import { isPlainFolder } from "../../../../../../src/platform/monitoring/worker/metrics/volume-sizes.ts";
import { DiskHealth } from "../../../../../../src/worker/pressure/disk-health.ts";
import { CopySizes } from "../../../../../../src/worker/volumes/copies/copy-sizes.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

describe("the figures of a host", () => {
  for (const hasPsi of [true, false]) {
    it(`are read ${hasPsi ? "with" : "without"} PSI`, () => {
      const at = (n: number) => {
        const files: Record<string, string> = {
          "/proc/stat": `cpu  ${[40, 0, 10, 20, 5, 0, 0, 25, 9, 0].map((t) => t * n).join(" ")}\ncpu0 1\ncpu1 1\n`,
          "/proc/loadavg": "46.00 30.10 9.00 47/300 999\n",
          "/proc/meminfo": "MemTotal:  4 kB\nMemFree:  0 kB\nMemAvailable:  1 kB\n",
        };
        const psi = hasPsi ? `some avg10=1.00 total=${n * 1e6}\nfull avg10=0.00 total=0\n` : "";
        return readHostCounters((path) => files[path] ?? psi);
      };
      const pressure = hasPsi ? 0.2 : Number.NaN;
      assert.equal(at(1).cores, 2);
      assert.deepEqual(hostUsageBetween(at(1), at(2), 5_000), {
        cpu: 0.5,
        steal: 0.25,
        load: 46,
        memoryBytes: 3072,
        memoryTotalBytes: 4096,
        cpuPressure: pressure,
        memoryPressure: pressure,
        ioPressure: pressure,
      });
      assert.equal(hostUsageBetween(at(2), at(1), 5_000).cpu, Number.NaN);
    });
  }
});

describe("the strains of a host", () => {
  let folder: string;
  let watch: PressureTracker;

  const start = async (ignoredStrains: string[] = []) => {
    const deps = { clock: new FakeClock(), log: silentLogger };
    watch = new PressureTracker(join(folder, "strains"), {
      ...deps,
      ignoredStrains,
      disk: new DiskHealth(deps),
    });
    await watch.load();
  };
  const look = (percent: number, load = 0, longLoad = load): string => {
    const usedBytes = percent * 1e9;
    const disks = [{ folder: "/d", hasVolumes: true, usedBytes, freeBytes: 100e9 - usedBytes }];
    const volumes = [{ name: "shop_db", bytes: usedBytes, stack: "shop", services: [] }];
    watch.add({ cores: 2, load, longLoad, disks, volumes, elapsedMs: 5_000, isBusy: false });
    return watch.strains.map(({ message }) => message).join("; ");
  };

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "skep-strains-"));
    await start();
  });
  afterEach(async () => {
    await watch.save();
    await rm(folder, { recursive: true });
  });

  it("pass over a burst, keep their texts, and end well below their marks", () => {
    const both = "the load is about 46 on 2 cores; the disk at /d is 93% full";
    assert.deepEqual(
      [look(89, 46, 3), look(93, 46), look(93.4, 44), look(88, 4), look(86, 2, 30)],
      ["", both, both, "the load is about 4 on 2 cores; the disk at /d is 88% full", ""],
    );
  });

  const changesInAnHour = (swing: (isHigh: boolean) => string): number => {
    const texts = Array.from({ length: 720 }, (_, step) => swing(step % 2 === 0));
    return texts.filter((text, step) => text !== texts[step - 1]).length;
  };

  it("seldom change their texts while figures swing, and still begin and end at once", () => {
    const changes = changesInAnHour((isHigh) => look(50, isHigh ? 40 : 20));
    assert.ok(changes > 12 && changes <= 20 + 12, `${changes} changes`);
    assert.match(look(93, 20), /93% full$/);
    assert.equal(look(50), "");
  });

  it("seldom end while a disk swings across both marks", () => {
    const changes = changesInAnHour((isHigh) => look(isHigh ? 92 : 85));
    assert.ok(changes > 12 && changes <= 20 + 2 * 12, `${changes} changes`);
  });

  it("outlast a restart, and then end by themselves", async () => {
    for (let step = 0; step <= 30; step += 1) look(20 + step / 2);
    const { strains } = watch;
    assert.deepEqual(
      strains.map(({ volume, stack }) => [volume, stack]),
      [["shop_db", "shop"]],
    );
    await watch.save();
    await start();
    assert.deepEqual(watch.strains, strains);
    assert.match(look(36), /will be full in about 1[1-3] minutes, at 3[1-6]\dGB an hour$/);
    for (let step = 0; step < 60; step += 1) look(40);
    assert.equal(look(40), "");
  });

  it("begin anew after damage to their file, and leave out what is ignored", async () => {
    await writeFile(join(folder, "strains"), "\n\xff damaged");
    await start(["node-load"]);
    assert.equal(look(93, 46), "the disk at /d is 93% full");
  });
});

describe("an anonymous volume", () => {
  const nfs = { driverOptions: { type: "nfs", device: ":/files" } };
  const cases = [
    {
      name: "is measured beside a share",
      mounts: [{}, { source: "files", volume: nfs }],
      want: true,
    },
    { name: "is not measured with a device", mounts: [{ volume: nfs }], want: false },
    { name: "is not measured if a task names it", mounts: [{ source: "0a" }], want: false },
  ];
  for (const { name, mounts, want } of cases)
    it(name, () =>
      assert.equal(isPlainFolder("0a", aTask({ spec: { container: { mounts } } })), want),
    );
});

describe("the sizes of large volumes", () => {
  /** Each `du` takes 3 seconds. Resolves with their number, and the measured size of the volume that may grow. */
  const run = async (
    seconds: number,
    grown: (second: number) => number,
    other = (_: number) => 0,
  ) => {
    const clock = new FakeClock();
    let [second, runs] = [0, 0];
    const sizes = new CopySizes(clock, async (path) => {
      runs += 1;
      await sleep(clock, 3_000);
      return `${(path === "c" ? grown(second) : 0) / 1024}\tdate`;
    });
    const copies = ["a", "b", "c"].map(
      (id) => ({ id, name: id, dataPath: id, state: "COPY_ACTIVE" }) as const,
    );
    for (; second < seconds; second += 2) {
      const usedBytes = grown(second) + other(second);
      sizes.measureDue(copies, {
        usedBytes,
        freeBytes: 50e9,
        isUrgent: () => false,
        isMounted: () => true,
      });
      await clock.run(2_000);
    }
    return { runs, bytes: sizes.exactOf("c") ?? 0 };
  };

  it("are not measured again while the disk rests", async () => {
    assert.equal((await run(600, () => 0)).runs, 3);
  });

  it("show growth within ten seconds", async () => {
    assert.ok((await run(110, (second) => Math.max(0, second - 100) * 5e6)).bytes > 0);
  });

  it("keep to the budget while something else writes", async () => {
    const { runs } = await run(
      600,
      () => 0,
      (second) => second * 5e6,
    );
    assert.ok(runs > 3 && (runs - 3) * 3 <= 60 + 600 / 10, `${runs} runs`);
  });
});
