import assert from "node:assert/strict";
import { UsageMeter } from "../../../../../../src/platform/monitoring/worker/metrics/usage-meter.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { aUsage } from "../../../../../support/fakes/usage.ts";

describe("the usage meter", () => {
  // Each reading has its time, and for how many seconds the counters have grown at the rates of `aUsage`.
  const cases = [
    {
      name: "needs two readings, also of an adopted container",
      at: [0, 5],
      grown: [900, 905],
      want: [5],
    },
    {
      name: "skips the interval in which counters were reset",
      at: [0, 5, 10],
      grown: [900, 1, 6],
      want: [10],
    },
    {
      name: "does not measure with each of frequent heartbeats",
      at: [0, 2, 4],
      grown: [0, 2, 4],
      want: [4],
    },
    {
      name: "begins anew after a long time without a leader",
      at: [0, 60, 65],
      grown: [0, 1, 6],
      want: [65],
    },
  ];
  for (const { name, at, grown, want } of cases) {
    it(name, async () => {
      const clock = new FakeClock();
      let seconds = 0;
      const meter = new UsageMeter({
        statuses: () => [
          ["a", { state: "RUNNING" }],
          ["b", { state: "STARTING" }],
        ],
        readerOf: () => () => ({
          cpuNanos: seconds * 5e8,
          memoryBytes: 2 ** 20,
          receivedBytes: seconds * 1_000,
          sentBytes: seconds * 2_000,
          connections: seconds * 3,
        }),
        clock,
      });
      for (const [index, time] of at.entries()) {
        clock.advance((time - (at[index - 1] ?? 0)) * 1_000);
        seconds = grown[index] ?? 0;
        assert.deepEqual(
          await meter.measure(),
          want.includes(time) ? [{ taskId: "a", usage: aUsage() }] : [],
        );
      }
    });
  }
});
