import { strict as assert } from "node:assert";
import { backupSteps } from "../simulator/cluster/backups.ts";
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
  this.timeout(0); // The number of steps limits a run.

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
});
