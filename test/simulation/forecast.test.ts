import assert from "node:assert/strict";
import { runSeeds } from "../simulator/cluster/runs.ts";

/** Events that must have occurred, because otherwise the forecast was not tested. */
const required = [
  "quorum lost",
  "quorum kept",
  "paused",
  "stayed down",
  "replaced without a pause",
  "UNPLACED_NO_NODE",
  "UNPLACED_VOLUME",
  "UNPLACED_RESTART_POLICY",
];

describe("the forecast in a simulated cluster", function () {
  this.timeout(0); // The number of seeds limits a run.

  it("says what happens when a host is taken away", async () => {
    const run = await runSeeds({
      from: 1,
      seeds: 40,
      steps: 1,
      heaviest: false,
      forecast: true,
      jobs: 1,
    });
    assert.deepEqual(run.failures, []);
    assert.deepEqual(
      required.filter((event) => !run.counts.has(event)),
      [],
    );
  });
});
