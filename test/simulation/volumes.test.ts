import { strict as assert } from "node:assert";
import { runClusterSim } from "../support/cluster-sim.ts";
import { backupSteps } from "../support/cluster-sim-backups.ts";
import { runSeeds } from "../support/cluster-sim-runs.ts";
import { aimedFaults } from "../support/cluster-sim-volumes.ts";

const seeds = 24;
const steps = 10_000;

/** Each of these must have been followed by a fault, because otherwise the guarantees were not tested there. */
const moveSteps = ["first pass", "seal", "last pass", "end of the last pass", "activate"];
const repositorySteps = [...backupSteps, "download", "end of the download"];

describe("the volumes of a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run, which may have to wait long for a processor.

  it(`keep every acknowledged write with ${seeds} seeds of ${steps} steps`, async () => {
    const run = await runSeeds({ from: 1, seeds, steps, heaviest: false, volumes: true });
    assert.deepEqual(run.failures, []);
    const events = [...run.counts.keys()];
    const faulted = [...moveSteps, ...repositorySteps].map((step) => `at: ${step}`);
    for (const part of [
      ...aimedFaults,
      ...faulted,
      "volumes saved together",
      "restore switched",
      "backup failed",
    ]) {
      assert.ok(
        events.some((event) => event.includes(part)),
        `no ${part}`,
      );
    }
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
        for (let seed = 1; seed <= seeds; seed += 1) {
          await runClusterSim({ seed, steps, volumes: true, mistake });
        }
      }, want);
    });
  }
});
