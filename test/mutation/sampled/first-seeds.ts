import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { tryCommand } from "../../../src/base/command.ts";
import { runClusterSim } from "../../simulator/cluster/cluster-sim.ts";

// The first seeds of test/simulation. Each is a test, so that a mutant runs only those that it matters to.

const clusters = [
  [4, { steps: 5_000 }],
  [15, { steps: 1, edits: true }],
  [6, { steps: 1, forecast: true }],
  [10, { steps: 1, partitions: true }],
  [2, { steps: 10_000, volumes: true }],
] as const;
const programs = [
  ["changes", "--seeds", "2", "--steps", "12", "--no-shrink"],
  ["data", "--seeds", "4", "--no-shrink"],
  ["data", "--examples", "--no-shrink"],
];

describe("the first seeds", () => {
  for (const [seeds, options] of clusters)
    for (let seed = 1; seed <= seeds; seed += 1)
      it(`${seed} of ${JSON.stringify(options)}`, () => runClusterSim({ seed, ...options }));

  for (const [name, ...flags] of programs)
    it(`${name} ${flags.join(" ")}`, async () => {
      const main = fileURLToPath(new URL(`../../simulator/${name}/main.js`, import.meta.url));
      const args = ["--pdeathsig", "KILL", "unshare", "--mount", process.execPath, main, ...flags];
      const { exitCode, stdout, stderr } = await tryCommand("setpriv", args, {
        timeoutMs: 3_600_000,
      });
      assert.equal(exitCode, 0, stdout + stderr);
    });
});
