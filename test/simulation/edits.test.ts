import assert from "node:assert/strict";
import { runClusterSim } from "../support/cluster-sim.ts";
import { runSeeds } from "../support/cluster-sim-runs.ts";
import { editNames } from "../support/editing/project.ts";

const seeds = 60;

/** Events that must have occurred, because otherwise the guarantees were not tested. */
const required = [
  ...editNames.map((edit) => `edit: ${edit}`),
  ...["rollback", "cancel", "drain"].map((request) => `${request} accepted`),
  "RELEASE_FAILED",
  "backup made",
  "volume split",
  "volume step: last pass",
  "warned of data left behind",
  "writers share a copy",
];

describe("a simulated user who edits a project", function () {
  this.timeout(0); // The number of edits limits a run, which may have to wait long for a processor.

  it("gets no second writer and no wrong copy, and sees every release end", async () => {
    const run = await runSeeds({ from: 1, seeds, steps: 1, heaviest: false, edits: true, jobs: 1 });
    assert.deepEqual(run.failures, []);
    assert.deepEqual(
      required.filter((event) => !run.counts.has(event)),
      [],
    );
  });

  it("does the same again with the same seed", async () => {
    const run = async () => (await runClusterSim({ seed: 7, steps: 1, edits: true })).traceHash;
    assert.equal(await run(), await run());
  });
});
