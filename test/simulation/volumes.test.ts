import { strict as assert } from "node:assert";
import { runClusterSim } from "../support/cluster-sim.ts";
import { runSeeds } from "../support/cluster-sim-runs.ts";
import { aimedFaults } from "../support/cluster-sim-volumes.ts";

const seeds = 24;
const steps = 10_000;

/** Each of these must have been followed by a fault, because otherwise the guarantees were not tested there. */
const moveSteps = ["first pass", "seal", "last pass", "end of the last pass", "activate"];

describe("the volumes of a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run, which may have to wait long for a processor.

  it(`keep every acknowledged write with ${seeds} seeds of ${steps} steps`, async () => {
    const run = await runSeeds({ from: 1, seeds, steps, heaviest: false, volumes: true });
    assert.deepEqual(run.failures, []);
    const events = [...run.counts.keys()];
    for (const part of [...aimedFaults, ...moveSteps.map((step) => `at: ${step}`)]) {
      assert.ok(
        events.some((event) => event.includes(part)),
        `no ${part}`,
      );
    }
  });

  it("show a last pass that begins while a task still writes", async () => {
    await assert.rejects(async () => {
      for (let seed = 1; seed <= seeds; seed += 1) {
        await runClusterSim({ seed, steps, volumes: true, mistake: "early last pass" });
      }
    }, /which has \d+ of the \d+ writes/);
  });
});
