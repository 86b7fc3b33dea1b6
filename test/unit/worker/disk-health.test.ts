import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { isDiskFailure } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { DiskHealth } from "../../../src/worker/pressure/disk-health.ts";
import type { ProbedDisk } from "../../../src/worker/pressure/probe-disk.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

const never = () => new Promise<void>(() => {});
const failing = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }));

function watch(disk: Partial<ProbedDisk>) {
  const clock = new FakeClock();
  const health = new DiskHealth({ clock, log: silentLogger });
  health.start([{ folder: "/d", probe: never, completedWrites: () => 1, ...disk }]);
  const faultAfter = async (seconds: number) => {
    for (let second = 0; second < seconds; second += 1) {
      clock.advance(1000);
      await setImmediate();
    }
    return health.faults[0]?.resource;
  };
  return { health, faultAfter };
}

describe("the health of a disk", () => {
  let writes = 0;
  const rows: [name: string, disk: Partial<ProbedDisk>, seconds: number, want?: string][] = [
    ["idle", { probe: async () => {} }, 300],
    ["full", { probe: failing("ENOSPC") }, 300],
    ["so busy that a probe waits for minutes", { completedWrites: () => ++writes }, 600],
    ["silent for a short time", {}, 29],
    ["silent", {}, 30, "stalled disk"],
    ["slow, without a counter", { completedWrites: () => undefined }, 119],
    ["silent, without a counter", { completedWrites: () => undefined }, 120, "stalled disk"],
    ["read-only", { probe: failing("EROFS") }, 1, "read-only disk"],
    [
      "failing only in syncs",
      { probe: async (isThorough) => (isThorough ? failing("EIO")() : undefined) },
      12,
      "failing disk",
    ],
  ];
  for (const [name, disk, seconds, want] of rows)
    it(`${name}: ${want ?? "sound"}`, async () =>
      assert.equal(await watch(disk).faultAfter(seconds), want));

  it("gives up a write at a stall, begins no other, and recovers", async () => {
    const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
    const { health, faultAfter } = watch({ probe: () => answered });
    await Promise.all([assert.rejects(health.runIfHealthy(never), isDiskFailure), faultAfter(30)]);
    await assert.rejects(
      health.runIfHealthy(() => assert.fail("begun")),
      /has stalled/,
    );
    answer();
    assert.equal(await faultAfter(1), undefined);
    assert.equal(await health.runIfHealthy(async () => 7), 7);
  });
});
