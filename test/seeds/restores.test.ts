import assert from "node:assert/strict";
import { runSeeds } from "../simulator/cluster/runs.ts";
import { aimedFaults, losses, otherFaults, restoreSteps } from "../simulator/restores/faults.ts";
import { disturbances } from "../simulator/restores/reservation-sim.ts";

/** Events that must have occurred, because otherwise the promise was not tested. */
const required = [
  ...losses,
  ...otherFaults,
  ...restoreSteps.flatMap((step) => aimedFaults.map((fault) => `${fault} at: ${step}`)),
  ...[1, 3, 5].map((count) => `managers: ${count}`),
  ...disturbances,
  "several restores promised",
  "a volume left out",
  "fenced",
  "server paused",
  "killed by the fence",
  "promise by a response",
  "promise by a closed port",
  "lease revoked",
  "restart without a leader",
  "proposal of a deposed leader",
  "entry committed by the next leader",
  "message lost",
  "message delayed",
  "restore dropped",
  "restore failed",
  "restore repeated",
  "manager replaced",
  "restored copy replaced",
  "copy: set aside",
  "two servers within the limits",
  "down until the repair",
];

describe("automatic restores in a simulated cluster", function () {
  this.timeout(0); // The number of seeds limits a run.

  it("keep the promise in 1,000 seeds, with every kind of fault", async () => {
    const run = await runSeeds({
      from: 1,
      seeds: 1_000,
      steps: 1,
      heaviest: false,
      restores: true,
    });
    assert.deepEqual(run.failures, []);
    assert.deepEqual(
      required.filter((event) => !run.counts.has(event)),
      [],
    );
  });
});
