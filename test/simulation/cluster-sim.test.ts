import { strict as assert } from "node:assert";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import type { Mistake } from "../simulator/cluster/manager.ts";
import { runSeeds } from "../simulator/cluster/runs.ts";

/** test/seeds runs the following ones. */
const seeds = 100;
const steps = 5_000;

describe("a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run.

  it(`keeps its guarantees with ${seeds} seeds of ${steps} steps`, async () => {
    const { failures } = await runSeeds({ from: 1, seeds, steps, heaviest: false });
    assert.deepEqual(failures, []);
  });

  it("behaves the same with the same seed", async () => {
    for (const seed of [1, 2, 3]) {
      const one = await runClusterSim({ seed, steps: 2_000 });
      const other = await runClusterSim({ seed, steps: 2_000 });
      assert.deepEqual(one, other);
    }
    const hashes = await Promise.all(
      [4, 5].map(async (seed) => (await runClusterSim({ seed, steps: 300 })).traceHash),
    );
    assert.notEqual(hashes[0], hashes[1]);
  });

  const mistakes: readonly { mistake: Mistake; want: RegExp }[] = [
    { mistake: "unsynced writes", want: /is not durable|durable only on/ },
    { mistake: "stale reads", want: /no order of its/ },
    { mistake: "skipped entry", want: /differs|entry \d+:/ },
    { mistake: "own time", want: /not within 180 s without faults/ },
  ];
  for (const { mistake, want } of mistakes) {
    it(`detects ${mistake}`, async () => {
      await assert.rejects(async () => {
        // All four bugs are found soon from this seed on. The one of the wall clock shows only in one of about 27
        // seeds.
        for (let seed = 61; seed <= 300; seed += 1) {
          await runClusterSim({ seed, steps: 3_000, mistake });
        }
      }, want);
    });
  }
});
