import assert from "node:assert/strict";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import { runSeeds } from "../simulator/cluster/runs.ts";
import { type RestoreMistake, restoreMistakes } from "../simulator/restores/mistakes.ts";
import { type Example, RestoreSim } from "../simulator/restores/restore-sim.ts";

const options = { steps: 1, restores: true };
const seedsMax = 500;
const { "suspend not counted": suspendViolation, ...drawnMistakes } = restoreMistakes;

const policy = { restoreAfterMs: 60_000, maxLossMs: 30_000 };
const leaderStalls = (fault: "frozen daemon" | "suspend"): Example["steps"] => [
  { fault, host: "h1", forMs: 70_000, thenMs: 60_000 },
  { fault: "power cut", host: "h3", thenMs: 150_000 },
];

/** In each of these, the database writes for longer than max-loss without a backup, and then loses its host. */
const unseenWrites: Record<string, Example["steps"]> = {
  "the leader's daemon was frozen": leaderStalls("frozen daemon"),
  "the leader's host was suspended": leaderStalls("suspend"),
  "the manager's daemon was stopped, and its clock set back,": [
    { fault: "daemon stopped with a slow clock", host: "h1", forMs: 201_000, thenMs: 200_000 },
    { fault: "power cut", host: "h3", thenMs: 150_000 },
  ],
  "the manager's daemon was stopped before a power cut": [
    { fault: "daemon stopped", host: "h1", thenMs: 200_000 },
    { fault: "power cut", host: "h3", thenMs: 0 },
    { fault: "power cut", host: "h1", forMs: 5_000, thenMs: 150_000 },
  ],
};

describe("automatic restores in a simulated cluster", function () {
  this.timeout(0); // The number of seeds limits a run.

  it("keep the promise", async () => {
    const run = await runSeeds({ ...options, from: 1, seeds: 50, heaviest: false, jobs: 1 });
    assert.deepEqual(run.failures, []);
    assert.ok(run.counts.has("switched"));
  });

  it("run the same way for the same seed", async () => {
    const run = () => runClusterSim({ ...options, seed: 2 });
    assert.deepEqual(await run(), await run());
  });

  for (const [name, steps] of Object.entries(unseenWrites)) {
    it(`count the time in which ${name} as loss`, async () => {
      const sim = new RestoreSim({ seed: 1, example: { policy, steps } });
      await sim.run();
      assert.equal(sim.world.counts.has("restore begun"), false);
    });
  }

  it("keep the server of a daemon that was frozen for longer than its lease", async () => {
    const steps = [{ fault: "frozen daemon", host: "h3", forMs: 55_000, thenMs: 90_000 }] as const;
    const sim = new RestoreSim({ seed: 1, example: { policy, steps } });
    await sim.run();
    assert.equal(sim.world.counts.get("server started"), 1);
  });

  // Few seeds draw this, so it is an example.
  it('fail with the bug "suspend not counted"', async () => {
    const steps = [
      { fault: "cut off", host: "h3", thenMs: 0 },
      { fault: "suspend", host: "h3", forMs: 150_000, thenMs: 200_000 },
    ] as const;
    const example = { policy: { ...policy, maxLossMs: 3_600_000 }, steps };
    await new RestoreSim({ seed: 1, example }).run();
    const run = new RestoreSim({ seed: 1, example, restoreMistake: "suspend not counted" }).run();
    await assert.rejects(run, suspendViolation);
  });

  for (const [name, violation] of Object.entries(drawnMistakes)) {
    it(`fail with the bug "${name}"`, async () => {
      await assert.rejects(async () => {
        for (let seed = 1; seed <= seedsMax; seed += 1)
          await runClusterSim({ ...options, seed, restoreMistake: name as RestoreMistake });
      }, violation);
    });
  }
});
