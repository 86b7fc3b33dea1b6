import assert from "node:assert/strict";
import { pollDelayMs } from "../../../src/base/async/poll-delay.ts";
import { slowdownMeter } from "../../../src/base/async/slowdown.ts";

describe("the pauses of routine work", () => {
  const rows: [name: string, starvedShares: number[], periodS: number, wantS: number[]][] = [
    ["stay as they are in a busy process", [0, 0.5, 0.75], 1, [1, 1, 1]],
    ["grow with starvation, up to ten times", [0.8, 0.99, 1.2], 1, [5, 10, 10]],
    ["shrink step by step after it", [0.8, 0, 0, 0, 0, 0], 1, [5, 4, 3, 2, 1, 1]],
    ["grow by a minute at most", [1], 30, [90]],
  ];
  for (const [name, shares, periodS, wantS] of rows) {
    it(name, () => {
      let [nowMs, starvedMs] = [0, 0];
      const counters = { monotonic: () => nowMs, starvedMs: () => starvedMs };
      const clock = { ...counters, slowdown: slowdownMeter(counters) };
      const delays = shares.map((share) => {
        nowMs += 5_000;
        starvedMs += share * 5_000;
        return pollDelayMs(clock, periodS * 1000) / 1000;
      });
      assert.deepEqual(delays, wantS);
    });
  }
});
