import { setTimeout as sleep } from "node:timers/promises";
import type { TaskJson } from "../../src/api/wire/task.ts";
import { added, type CpuTime, scaled, startCpuTimer, totalMs } from "./cpu-time.ts";
import type { Swarm } from "./swarm.ts";

/** Nodes repair their networks at this interval, so steady costs are measured over a multiple of it. */
export const repairSeconds = 30;
const settleSecondsMax = 20;
const roundsMin = 3;

/** A worker's mean CPU time in each of the next seconds. */
export async function steadyCost({ workers }: Swarm, seconds: number): Promise<CpuTime> {
  const cpuOf = startCpuTimer(workers);
  const startMs = performance.now();
  await sleep(seconds * 1000);
  return scaled(cpuOf(workers), 1000 / (performance.now() - startMs) / workers.length);
}

/**
 * The mean CPU time, beyond `steady`, that one replaced task costs a worker that runs neither the old task nor the new
 * one. An update cannot be limited to one task, so the service loses a replica and gets it back.
 */
export async function replacementCost(swarm: Swarm, steady: CpuTime): Promise<CpuTime> {
  let sum = { skepdMs: 0, programsMs: 0 };
  let readings = 0;
  let before = await swarm.running(swarm.replicas);
  const endMs = performance.now() + 2 * repairSeconds * 1000;
  for (let round = 0; round < roundsMin || performance.now() < endMs; round += 1) {
    const cpuOf = startCpuTimer(swarm.workers);
    const startMs = performance.now();
    await swarm.scale(swarm.replicas - 1);
    await untilSettled(swarm, steady);
    const after = await swarm.scale(swarm.replicas);
    await untilSettled(swarm, steady);
    const involved = [...without(before, after), ...without(after, before)];
    const others = swarm.workers.filter(
      (daemon) => !involved.some(({ NodeID }) => NodeID === swarm.nodeIds.get(daemon)),
    );
    const workerSeconds = (others.length * (performance.now() - startMs)) / 1000;
    sum = added(sum, added(cpuOf(others), scaled(steady, -workerSeconds)));
    readings += others.length;
    before = after;
  }
  return scaled(sum, 1 / readings);
}

// A node that lags behind would apply two changes for the price of one.
async function untilSettled(swarm: Swarm, steady: CpuTime): Promise<void> {
  for (let second = 0; second < settleSecondsMax; second += 1) {
    if (totalMs(await steadyCost(swarm, 1)) < 1.5 * totalMs(steady)) return;
  }
}

function without(tasks: readonly TaskJson[], others: readonly TaskJson[]): TaskJson[] {
  return tasks.filter(({ ID }) => !others.some((other) => other.ID === ID));
}
