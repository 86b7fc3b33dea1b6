import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { runCommand } from "../src/base/command.ts";
import { skep, TestCluster } from "../test/support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { memoryMegabytes } from "./memory.ts";
import { runBench } from "./run-bench.ts";

// Searches a task's log of 1 GB with `skep service logs --grep`, and the same file with grep.

const logBytes = 1e9;
const timeoutMs = 600_000;
const head = "2026-01-01T00:00:00.123456789+00:00 stdout F";
const needle = "FATAL: timeout after 30000ms";
const patterns = ["timeout", "([a-z]+ ?)+[0-9]{5}ms$"];

let cluster: TestCluster | undefined;
await runBench(main, () => cluster?.destroy());

async function main(): Promise<void> {
  const images = [{ tag: "sleeper:1", cmd: ["sleep", "100000"] }];
  cluster = await TestCluster.create({ managers: 1, images });
  const node = cluster.first;
  await skep(node, "service", "create", "-d", "--name=web", "--log-opt=max-size=2g", "sleeper:1");
  await cluster.converged("web", 1);
  const found = spawnSync("find", [node.host.stateDir, "-name", "container.log"]);
  const path = String(found.stdout).trim();
  fill(path);
  for (const pattern of patterns) {
    const startMs = performance.now();
    assert.equal(String(spawnSync("grep", ["-cE", pattern, path]).stdout), "1\n");
    const grep = secondsSince(startMs);
    process.stdout.write(`${pattern}: grep ${grep}; Skep ${await search(node, pattern)}\n`);
  }
}

// The only match is the last line, so the node has nothing to send until then.
function fill(path: string): void {
  const line = (n: number) =>
    `${head} 10.0.0.${n % 250} GET /api/orders/${n} 200 took ${n % 97}ms user=alice agent=Mozilla/5.0 (X11; Linux x86_64)\n`;
  const block = Buffer.from(Array.from({ length: 10_000 }, (_, n) => line(n)).join(""));
  for (let bytes = 0; bytes < logBytes; bytes += block.length) appendFileSync(path, block);
  appendFileSync(path, `${head} ${needle}\n`);
}

async function search(node: TestDaemon, pattern: string): Promise<string> {
  writeFileSync(`/proc/${node.pid}/clear_refs`, "5"); // Resets the peak.
  const before = { megabytes: memoryMegabytes(node.pid, "VmRSS"), cpu: cpuSeconds(node) };
  const args = [
    "-H",
    `unix://${node.socket}`,
    "service",
    "logs",
    "--raw",
    "--grep",
    pattern,
    "web",
  ];
  const startMs = performance.now();
  const searching = runCommand(process.execPath, [binaries.skep, ...args], { timeoutMs });
  let slowestMs = 0;
  while (await Promise.race([searching.then(() => false), setTimeout(100, true)])) {
    const askedMs = performance.now();
    await node.api("GET", "/version");
    slowestMs = Math.max(slowestMs, performance.now() - askedMs);
  }
  assert.equal((await searching).stdout, `${needle}\n`);
  return [
    secondsSince(startMs),
    `CPU ${(cpuSeconds(node) - before.cpu).toFixed(1)} s`,
    `memory from ${before.megabytes.toFixed()} to ${memoryMegabytes(node.pid, "VmHWM").toFixed()} MB`,
    `slowest other answer ${slowestMs.toFixed()} ms`,
  ].join(", ");
}

function cpuSeconds({ pid }: TestDaemon): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

function secondsSince(startMs: number): string {
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
}
