import assert from "node:assert/strict";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import { runSeeds } from "../simulator/cluster/runs.ts";
import { changes, controlFaults, otherFaults } from "../simulator/partitions/events.ts";
import { addressChanges } from "../simulator/partitions/leases.ts";

/** Events that must have occurred, because otherwise the promise was not tested. */
const required = [
  ...controlFaults,
  ...otherFaults,
  ...changes,
  ...addressChanges,
  "hang",
  "crash for lack of a dependency",
  "restart after a shutdown",
  "restart after a power cut",
  "managers: 1",
  "managers: 2",
  "managers: 3",
  "one of a pair stopped",
  "restart without a leader",
  "request forwarded by a stopped task",
  "session through another node",
  "node learnt of its removal",
  "lost node named",
  "control link named",
  "data path named",
  "stranger dialled",
  "down node's address in use",
  "reconnect of a down node",
  "election in a healthy cluster",
  "clone of the only manager",
  "clone restarts first",
  "copy of a manager refused",
  "copy of a worker refused",
  "snapshot of one of the managers with memory",
  "snapshot of the only manager without memory",
  "node holds back",
  "older state accepted",
  "data kept for an accepted history",
];

describe("partial failures in a simulated cluster", function () {
  this.timeout(0); // The number of seeds limits a run.

  it("leave healthy tasks in service, and are named", async () => {
    const run = await runSeeds({
      from: 1,
      seeds: 40,
      steps: 1,
      heaviest: false,
      partitions: true,
      jobs: 1,
    });
    assert.deepEqual(run.failures, []);
    assert.deepEqual(
      required.filter((event) => !run.counts.has(event)),
      [],
    );
  });

  it("leave linked nodes apart without discovery", async () => {
    await assert.rejects(async () => {
      for (let seed = 1; seed <= 40; seed += 1)
        await runClusterSim({ seed, steps: 1, partitions: true, mistake: "no discovery" });
    }, /are linked/);
  });

  it("let an older history delete tasks if the nodes forget their checkpoints", async () => {
    await assert.rejects(async () => {
      for (const seed of [47, 49, 56])
        await runClusterSim({ seed, steps: 1, partitions: true, mistake: "no checkpoints" });
    }, /for an older history that nobody has accepted/);
  });

  it("end when the user reconnects managers that have all moved", async () => {
    const { counts } = await runClusterSim({ seed: 186, steps: 1, partitions: true });
    assert.ok(counts.has("reconnect without a leader"));
  });

  for (const [from, name] of [
    [99, "give a task the memory back that replacements have taken"],
    [145, "let a replica move back whose first attempt has lost its room to another task"],
    [735, "let a replica reclaim its room from a restarted task that fits elsewhere"],
    [366, "let replicas swap back between two full nodes"],
    [46, "keep the newer tasks when the only manager returns to a snapshot with memory"],
    [370, "let a node forget the address of a clone that is gone"],
    [476, "let an update go on whose successors have all claimed places on one node"],
  ] as const) {
    it(name, async () => {
      const options = { from, seeds: 1, steps: 1, heaviest: false, partitions: true, jobs: 1 };
      assert.deepEqual((await runSeeds(options)).failures, []);
    });
  }
});
