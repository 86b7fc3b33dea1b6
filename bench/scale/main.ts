import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { errorMessage } from "../../src/base/errors.ts";
import { projectRoot } from "../../test/support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../test/support/cluster/test-hosts.ts";
import { releasedBuild } from "../../test/support/released/released-build.ts";
import { runBench } from "../run-bench.ts";
import { repairSeconds, replacementCost, steadyCost } from "./costs.ts";
import { type CpuTime, scaled, totalMs } from "./cpu-time.ts";
import { raiseNeighbourLimits } from "./neighbour-limits.ts";
import { phaseHead, runPhase } from "./phase.ts";
import { Swarm } from "./swarm.ts";

// Swarms of real daemons on this machine. docs/internals/benchmarks.md describes the phases and the flags.

const peer = "0.5.0";
const { values: flags } = parseArgs({
  options: {
    nodes: { type: "string", default: "5,20,50" },
    "peer-nodes": { type: "string", default: "5,20" },
    only: { type: "string" },
    timeout: { type: "string", default: "1800" },
    logs: { type: "string" },
  },
});

interface Costs {
  /** In each second. */
  readonly idle: CpuTime;
  readonly replacement: CpuTime;
}

let network: TestNetwork | undefined;
let restoreLimits = (): void => {};

await runBench(main, async () => {
  restoreLimits();
  await network?.destroy();
});

async function main(): Promise<void> {
  const sizes = flags.nodes.split(",").map(Number);
  if (!sizes.every((size) => Number.isInteger(size) && size >= 5 && size <= 100)) {
    throw new Error("--nodes takes numbers from 5 to 100, such as 5,20");
  }
  if (!(Number(flags.timeout) > 0)) throw new Error("--timeout takes a number of seconds");
  if (![undefined, "costs", "changes"].includes(flags.only)) {
    throw new Error("--only takes costs or changes");
  }
  restoreLimits = raiseNeighbourLimits(Math.max(...sizes));
  for (const size of sizes) {
    const ours = await measure(size, "this version", projectRoot);
    if (!flags["peer-nodes"].split(",").includes(String(size))) continue;
    const theirs = await measure(size, peer, await releasedBuild(peer));
    if (ours === undefined || theirs === undefined) continue;
    const ratio = (key: keyof Costs) => (totalMs(ours[key]) / totalMs(theirs[key])).toFixed(2);
    print(`\nCompared with ${peer}, an idle worker costs ${ratio("idle")} x,`);
    print(`and a replaced task ${ratio("replacement")} x. The target for both is 0.50 x.`);
  }
}

/** A swarm that fails does not keep the others from being measured. */
async function measure(size: number, version: string, build: string): Promise<Costs | undefined> {
  print(`\n${size} nodes of ${version}\n\n${phaseHead}`);
  network = await createHosts(size + 1);
  const swarm = new Swarm(network.hosts, Number(flags.timeout) * 1000);
  let costs: Costs | undefined;
  try {
    await swarm.startDaemons(build);
    await runPhase(swarm, "swarm init", () => swarm.init());
    await runPhase(swarm, `${size - 1} joins`, () => swarm.join());
    await runPhase(swarm, `create ${swarm.replicas} replicas`, () => swarm.createService());
    if (flags.only !== "changes") costs = await measureCosts(swarm);
    if (flags.only !== "costs") await measureChanges(swarm);
  } catch (error) {
    print(`\nThis swarm did not finish: ${errorMessage(error)}`);
    if (version !== peer) process.exitCode = 1;
  }
  if (costs !== undefined) {
    print(`\nAn idle worker costs ${formatCost(scaled(costs.idle, 0.1), 2, "% of a core")}.`);
    print(`A replaced task costs each other worker ${formatCost(costs.replacement, 0, "ms")}.`);
  }
  if (flags.logs !== undefined) {
    swarm.copyLogs(join(flags.logs, version === peer ? `${size}-peer` : String(size)));
  }
  await network.destroy();
  return costs;
}

async function measureCosts(swarm: Swarm): Promise<Costs> {
  // The first repair after a change is part of that change.
  await runPhase(swarm, "settling", () => sleep(repairSeconds * 1000));
  const idle = await runPhase(swarm, "idle", () => steadyCost(swarm, 2 * repairSeconds));
  const replacement = await runPhase(swarm, "single replacements", () =>
    replacementCost(swarm, idle),
  );
  return { idle, replacement };
}

async function measureChanges(swarm: Swarm): Promise<void> {
  await runPhase(swarm, "rolling update", () => swarm.update(), swarm.daemons);
  const leader = await swarm.leader();
  const others = swarm.daemons.filter((daemon) => daemon !== leader);
  await runPhase(swarm, "the leader's host dies", () => swarm.lose(leader), others);
}

function formatCost(cost: CpuTime, digits: number, unit: string): string {
  const parts = [totalMs(cost), cost.skepdMs, cost.programsMs];
  const [all, skepd, programs] = parts.map((value) => value.toFixed(digits));
  return `${all} ${unit}: ${skepd} in skepd, and ${programs} in its programs`;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
