import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { tryCommand } from "../../src/base/command.ts";
import { runAutoscaleScenario } from "../simulator/autoscale/scenario.ts";
import { runClusterSim } from "../simulator/cluster/cluster-sim.ts";
import { RaftSimWorld } from "../simulator/raft/raft-sim-world.ts";

// Each simulator throws, or exits with 1, when one of its invariants is violated.
describe("one seed of each simulator", function () {
  this.timeout(600_000);

  it("raft", () => {
    const world = new RaftSimWorld(1);
    for (let step = 0; step < 2_000; step += 1) world.step();
    world.checkLiveness();
    assert.ok(world.history.maxCommitted > 0);
  });

  for (const [name, options] of Object.entries({
    cluster: { steps: 5_000 },
    volumes: { steps: 10_000, volumes: true },
    editing: { steps: 1, edits: true },
    forecast: { steps: 1, forecast: true },
    partitions: { steps: 1, partitions: true },
  })) {
    it(name, async () => {
      const { steps } = await runClusterSim({ seed: 1, ...options });
      assert.ok(steps >= options.steps);
    });
  }

  it("automatic restores, with a few seeds", async () => {
    let switches = 0;
    for (let seed = 1; seed <= 10; seed += 1) {
      const { counts } = await runClusterSim({ seed, steps: 1, restores: true });
      switches += counts.get("switched") ?? 0;
    }
    assert.ok(switches > 0);
  });

  it("autoscale", () => runAutoscaleScenario(1));

  it("changes", () => assertSeedPasses(process.execPath, mainOf("changes")));

  it("the CLI and the console on equal clusters", async () => {
    const flags = ["--parity", "--from", "10"];
    const counts = await assertSeedPasses(process.execPath, mainOf("changes"), ...flags);
    for (const event of [
      "deploy: refused",
      "deploy with answers",
      "deploy: warned",
      "drain: warned",
    ])
      assert.ok(counts.includes(`"${event}"`), `the seed lacks ${event}`);
  });

  it("data", async function () {
    if (process.getuid?.() !== 0) this.skip(); // It mounts.
    await assertSeedPasses("unshare", "--mount", process.execPath, mainOf("data"));
  });
});

function mainOf(simulator: string): string {
  return fileURLToPath(new URL(`../simulator/${simulator}/main.js`, import.meta.url));
}

async function assertSeedPasses(program: string, ...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(program, [...args, "--seeds", "1"], {
    timeoutMs: 600_000,
  });
  assert.equal(exitCode, 0, stdout + stderr);
  assert.match(stdout, /^1 passed, 0 failed/m);
  return stdout;
}
