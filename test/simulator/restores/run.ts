import { errorMessage } from "../../../src/base/errors.ts";
import type { Swarm } from "./swarm.ts";

const tickMs = 500;

/** Runs a scenario, and rejects with its violation and the story that led to it. */
export async function runScenario(
  world: Swarm,
  check: (stepMs: number) => void,
  scenario: () => Promise<void>,
): Promise<void> {
  const tick = (): void => {
    world.after(tickMs, tick);
    for (const host of world.hosts) {
      for (const server of host.isRunning ? host.servers : [])
        if (world.nowMs >= (server.exitAtMs ?? Infinity)) host.servers.delete(server);
    }
    world.raft.tick();
    check(tickMs);
  };
  try {
    tick();
    await scenario();
  } catch (error) {
    throw new Error(`${errorMessage(error)}\n${world.story.join("\n")}`, { cause: error });
  } finally {
    // Ends the streams, whose abort signals would keep the whole run in memory.
    for (const host of world.hosts) host.cutPower();
  }
}

export async function runUntil(world: Swarm, maxMs: number, isOver = () => false): Promise<void> {
  const endMs = world.nowMs + maxMs;
  while (world.nowMs < endMs && !isOver()) {
    world.timeline.step();
    await new Promise((resolve) => setImmediate(resolve));
    if (world.violation !== undefined) throw new Error(world.violation);
  }
}

/** Runs until `whyNot` has no objection, and fails with the last one. */
export async function expectWithin(
  world: Swarm,
  maxMs: number,
  whyNot: () => string | undefined,
): Promise<void> {
  await runUntil(world, maxMs, () => whyNot() === undefined);
  const why = whyNot();
  if (why !== undefined) throw new Error(`after ${maxMs / 1000} s without faults, ${why}`);
}
