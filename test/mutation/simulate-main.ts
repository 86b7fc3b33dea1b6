import { errorMessage } from "../../src/base/errors.ts";
import { RaftSimWorld } from "../simulator/raft/raft-sim-world.ts";

// Runs the given number of seeds, starting at 1. If one violates a guarantee, it prints "seed N, step M: why" and exits
// with code 1.
const steps = 2_000;
const seeds = Number(process.argv[2]);
for (let seed = 1; seed <= seeds; seed += 1) {
  let step = 0;
  try {
    const world = new RaftSimWorld(seed);
    for (; step < steps; step += 1) world.step();
    world.checkLiveness();
  } catch (error) {
    const [why] = errorMessage(error).split("\n");
    process.stdout.write(`seed ${seed}, step ${step}: ${why}\n`);
    process.exit(1);
  }
}
