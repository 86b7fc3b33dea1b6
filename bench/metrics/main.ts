import { parseArgs } from "node:util";
import { TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { type Cost, idleImage, measureCpu } from "./cpu.ts";
import { type Load, measureMemory } from "./memory.ts";

// Measures what metrics cost: the CPU time of the leader and of an agent, and the leader's memory.
// Usage: node --expose-gc main.js [--only cpu|memory] [--seconds 90] [--agents 50]

const { values: options } = parseArgs({
  options: {
    only: { type: "string" },
    seconds: { type: "string", default: "90" },
    agents: { type: "string", default: "50" },
  },
});

const loads: readonly Load[] = [
  { tasks: 1_000, nodes: 50, minutes: 60, failuresPerSecond: 0 },
  { tasks: 1_000, nodes: 50, minutes: 60, failuresPerSecond: 2 },
  { tasks: 1_000, nodes: 50, minutes: 180, failuresPerSecond: 2 },
  // A history has its full size from the start, so a short run shows the memory of the hour.
  { tasks: 100_000, nodes: 1_000, minutes: 3, failuresPerSecond: 2 },
];

if (options.only !== "memory") {
  const cluster = await TestCluster.create({ managers: 1, workers: 1, images: [idleImage] });
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => void cluster.destroy().finally(() => process.exit(130)));
  }
  try {
    const { leader, agent } = await measureCpu(
      cluster,
      Number(options.agents),
      Number(options.seconds),
    );
    printCost(`leader, 1,000 tasks on ${options.agents} nodes`, leader, 1);
    printCost("agent, 20 tasks", agent, 0.2);
  } finally {
    await cluster.destroy();
  }
}

for (const load of options.only === "cpu" ? [] : loads) {
  const { megabytes, stepSeconds } = await measureMemory(load);
  process.stdout.write(
    `${load.tasks} tasks, ${load.failuresPerSecond} failures a second, ${load.minutes} minutes: ` +
      `${megabytes.toFixed(1)} MB, with a point every ${stepSeconds} s for each task\n`,
  );
}

function printCost(what: string, { before, after }: Cost, target: number): void {
  const cost = after - before;
  process.stdout.write(
    `${what}: ${cost.toFixed(2)} % of a core (from ${before.toFixed(2)} to ${after.toFixed(2)} %); ` +
      `target ${target} %: ${cost <= target ? "met" : "MISSED"}\n`,
  );
}
