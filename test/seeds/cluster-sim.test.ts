import { strict as assert } from "node:assert";
import { runSeeds } from "../simulator/cluster/runs.ts";

/** test/simulation runs the seeds before these. */
const from = 101;
const seeds = 900;
const steps = 5_000;

/** Events that must have occurred, because otherwise the guarantees were not tested. */
const interesting = [
  "all lost power",
  "bridge partition",
  "cas answered",
  "clock rate changed",
  "conflict in apply",
  "disk error",
  "disk full",
  "disk slow",
  "election won",
  "leader changed while tasks restart",
  "leader cut off",
  "leader died after a partial append (Figure 8)",
  "leader paused",
  "leadership began",
  "leadership transfer",
  "member joined",
  "member left",
  "message delayed",
  "message duplicated",
  "message lost",
  "network bad",
  "one-way partition",
  "outcome unknown",
  "partition",
  "power lost",
  "power lost within a write",
  "process killed",
  "process paused",
  "raft stopped by a disk error",
  "read answered",
  "request refused",
  "restarted",
  "session opened",
  "snapshot made",
  "snapshot restored",
  "snapshot taken",
  "states compared",
  "task died",
  "task status reported",
  "unknown leader heard",
  "torn write left out",
  "unsynced write lost",
  "wall clock jumped",
  "worker died",
  "write answered",
  "write under way kept over a power loss",
];

describe("a simulated cluster", function () {
  this.timeout(0); // The number of steps limits a run.

  it(`keeps its guarantees with ${seeds} more seeds, which have every kind of fault`, async () => {
    const { failures, counts } = await runSeeds({ from, seeds, steps, heaviest: false });
    assert.deepEqual(failures, []);
    const lines = interesting.map((event) => `      ${event}: ${counts.get(event) ?? 0}`);
    process.stdout.write(`${lines.join("\n")}\n`);
    for (const event of interesting) assert.ok((counts.get(event) ?? 0) > 0, `no ${event}`);
  });
});
