import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runCommand, tryCommand } from "../../src/base/command.ts";
import { shopParts } from "../../test/app/debian-base.ts";
import { Shop } from "../../test/app/shop.ts";
import { importBase } from "../../test/app/shop-images.ts";
import { skep, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { runBench } from "../run-bench.ts";
import { growthMax, type Levels, levelsOf } from "./levels.ts";

// Builds and deploys the shop over and over, beside crash loops, on three nodes with disks of 2 GB. Each version has
// 25 MB of its own, which a node stores packed and unpacked, so without collection the disks would be full before the end.
// Usage: soak [--minutes 30]

const { values: options } = parseArgs({ options: { minutes: { type: "string", default: "30" } } });
const ballastBytes = 25_000_000;
const roundMs = 40_000;
const slow = { timeoutMs: 600_000 };

const cluster = await TestCluster.create({ managers: 1, workers: 2, prepare: giveSmallDisk });
const shop = await Shop.on(cluster);
await runBench(soak, () => shop.destroy());

async function soak(): Promise<void> {
  const durationMs = Number(options.minutes) * 60_000;
  await importBase(cluster.first);
  const builds = Object.fromEntries(shopParts.map((part) => [part, { build: part }]));
  writeFileSync(join(shop.folder, "builds.json"), JSON.stringify({ services: builds }));
  let failed = Number(!(await deploy()));
  await shop.open();
  const crash = ["shop-redis:1", "sh", "-c", "head -c 5m /dev/zero >/file; seq 2000; exit 1"];
  await skep(cluster.first, "service", "create", "-d", "--mode=global", "--name=crash", ...crash);
  const series = cluster.members.map((node) => ({
    node,
    disk: [] as number[],
    memory: [] as number[],
  }));
  let deploys = 0;
  for (const endMs = performance.now() + durationMs; performance.now() < endMs; deploys += 1) {
    const [isDeployed] = await Promise.all([deploy(), pause(roundMs)]);
    if (!isDeployed) failed += 1;
    for (const { node, disk, memory } of series) {
      disk.push(diskMegabytes(node));
      memory.push(residentMegabytes(node));
    }
    const figures = series.map(({ disk, memory }) => `${disk.at(-1)} and ${memory.at(-1)} MB`);
    console.log(`disk and memory after deploy ${deploys + 1}: ${figures.join(", ")}`);
  }
  const rows = await shop.assertAllRows();
  console.log(`\n| in MB | first third | second | last | at most ${growthMax} × the second |`);
  console.log("| --- | --- | --- | --- | --- |");
  for (const [index, { disk, memory }] of series.entries()) {
    const name = index === 0 ? "the manager" : `worker ${index}`;
    printRow(`disk of ${name}, peak`, levelsOf(disk, "peak"));
    printRow(`memory of ${name}, median`, levelsOf(memory, "median"));
  }
  const lost = shop.customers.failures().length;
  console.log(`\n${failed} of ${deploys + 1} deploys and ${lost} orders failed.`);
  console.log(`All ${rows.length} rows are there. Load average: ${loadavg()[2]?.toFixed(1)}.`);
  if (failed + lost > 0) process.exitCode = 1;
}

async function deploy(): Promise<boolean> {
  const { folder } = shop;
  writeFileSync(join(folder, "web/ballast"), randomBytes(ballastBytes));
  const files = ["compose.yaml", "prebuilt.yaml", "builds.json"].flatMap((file) => ["-f", file]);
  const args = ["-H", `unix://${cluster.first.socket}`, "deploy", "--quiet", ...files];
  const { exitCode, stdout, stderr } = await tryCommand(binaries.skep, args, {
    cwd: folder,
    ...slow,
  });
  if (exitCode !== 0) console.log(`a deploy failed:\n${stdout}${stderr}`);
  return exitCode === 0;
}

async function giveSmallDisk(node: TestDaemon): Promise<void> {
  const file = join(node.host.stateDir, "disk");
  mkdirSync(dataRootOf(node), { recursive: true });
  await runCommand("mkfs.ext4", ["-q", file, "2000000k"], slow);
  await runCommand("mount", ["-o", "loop", file, dataRootOf(node)], slow);
}

function dataRootOf({ host }: TestDaemon): string {
  return join(host.stateDir, "d");
}

function diskMegabytes(node: TestDaemon): number {
  const { blocks, bfree, bsize } = statfsSync(dataRootOf(node));
  return Math.round(((blocks - bfree) * bsize) / 1e6);
}

function residentMegabytes({ pid }: TestDaemon): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) / 1000);
}

function printRow(name: string, { thirds, hasLevelledOff }: Levels): void {
  console.log(`| ${name} | ${thirds.join(" | ")} | ${hasLevelledOff ? "yes" : "NO"} |`);
  if (!hasLevelledOff) process.exitCode = 1;
}
