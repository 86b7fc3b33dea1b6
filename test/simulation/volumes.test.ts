import { strict as assert } from "node:assert";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import { runSeeds } from "../simulator/cluster/runs.ts";
import { aimedFaults } from "../simulator/cluster/volumes.ts";

/** test/seeds goes on until each fault has hit each step. */
const seeds = aimedFaults.length;
const seedsMax = 120;
const steps = 10_000;

describe("the volumes of a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run.

  it(`keep every acknowledged write, with ${seeds} seeds`, async () => {
    const run = await runSeeds({ from: 1, seeds, steps, heaviest: false, volumes: true, jobs: 1 });
    assert.deepEqual(run.failures, []);
  });

  const mistakes = [
    [
      "a last pass that begins while a task still writes",
      "early last pass",
      /which has \d+ of the/,
    ],
    ["a backup that does not freeze its tasks", "no pause", /a backup on \w+ saves/],
  ] as const;
  for (const [name, mistake, want] of mistakes) {
    it(`show ${name}`, async () => {
      await assert.rejects(async () => {
        for (let seed = 1; seed <= seedsMax; seed += 1) {
          await runClusterSim({ seed, steps, volumes: true, mistake });
        }
      }, want);
    });
  }
});
