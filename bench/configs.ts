import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { docker, skep, TestCluster } from "../test/support/cluster/test-cluster.ts";
import { webImage } from "../test/support/images/web-image.ts";
import { memoryMegabytes } from "./memory.ts";
import { runBench } from "./run-bench.ts";

// Measures a manager's memory in a swarm of two nodes, while global services use many large configs.

const names = Array.from({ length: 70 }, (_, index) => `config-${index}`);
const configBytes = 1000 * 1024;
const targetMebibytes = 450;

let cluster: TestCluster | undefined;
await runBench(main, () => cluster?.destroy());

async function main(): Promise<void> {
  cluster = await TestCluster.create({ managers: 1, workers: 1, images: [webImage("1")] });
  const manager = cluster.first;
  const mebibytes = (field: "VmRSS" | "VmHWM"): number =>
    Math.round((memoryMegabytes(manager.pid, field) * 1e6) / 2 ** 20);
  const file = join(manager.host.stateDir, "config");
  for (const name of names) {
    writeFileSync(file, randomBytes(configBytes));
    await skep(manager, "config", "create", name, file);
  }
  process.stdout.write(`with ${names.length} configs: ${mebibytes("VmRSS")} MiB\n`);

  // The two clients look up the configs of a new service in different ways.
  for (const [name, client] of Object.entries({ skep, docker })) {
    const options = ["--name", name, "--mode", "global", "--detach", "--no-resolve-image"];
    const configs = names.flatMap((config) => ["--config", config]);
    await client(manager, "service", "create", ...options, ...configs, "skep-web:1");
    await cluster.converged(name, 2);
    const peak = mebibytes("VmHWM");
    const verdict = `target ${targetMebibytes}: ${peak <= targetMebibytes ? "met" : "MISSED"}`;
    process.stdout.write(`peak after a global service by ${name}: ${peak} MiB (${verdict})\n`);
  }
}
