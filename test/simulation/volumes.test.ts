import { strict as assert } from "node:assert";
import { backupSteps } from "../simulator/cluster/backups.ts";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import { repositoryHost } from "../simulator/cluster/repository.ts";
import { runSeeds } from "../simulator/cluster/runs.ts";
import { faultsFor } from "../simulator/cluster/volumes.ts";

const seeds = 18;
const seedsMax = 120;
const steps = 10_000;

/** Each fault must have hit each of these steps, because otherwise the guarantees were not tested there. */
const required = [
  ...pairs(["first pass", "seal", "last pass", "end of the last pass"], "source", "target"),
  ...pairs(["set aside"], "source", ""),
  ...pairs(["activate"], "", "target"),
  ...pairs([...backupSteps, "download", "end of the download"], repositoryHost, "target"),
  "volumes saved together",
  "restore switched",
  "backup failed",
];

function pairs(names: readonly string[], source: string, target: string): string[] {
  return names.flatMap((step) => faultsFor(source, target).map((fault) => `${fault} at: ${step}`));
}

describe("the volumes of a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run, which may have to wait long for a processor.

  it("keep every acknowledged write, with each fault at each step of moves, backups and restores", async () => {
    let missing = required;
    for (let from = 1, count = seeds; missing.length > 0; from += count, count = 4) {
      assert.ok(from <= seedsMax, `${seedsMax} seeds had no ${missing.join(", ")}`);
      const run = await runSeeds({ from, seeds: count, steps, heaviest: false, volumes: true });
      assert.deepEqual(run.failures, []);
      const events = [...run.counts.keys()];
      missing = missing.filter((part) => !events.some((event) => event.includes(part)));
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
        for (let seed = 1; seed <= seedsMax; seed += 1) {
          await runClusterSim({ seed, steps, volumes: true, mistake });
        }
      }, want);
    });
  }
});
