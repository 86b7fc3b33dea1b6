import { loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Page } from "playwright-core";
import { must } from "../../src/base/assert.ts";
import { nodesOf, serviceOf, skep, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../test/support/console/console-process.ts";
import { TestBrowser } from "../../test/support/console/test-browser.ts";
import { until } from "../../test/support/until.ts";
import { Crowd } from "../agents-crowd.ts";
import { median } from "../median.ts";
import { countFrames, type Frames, liveMemory, type PageMemory, paintMs } from "./page-probe.ts";

// Measures the console's overview in Chromium, with a real manager and 1,000 tasks on 50 simulated agents. Each second,
// all 25 tasks of one service are replaced. The heap grows until each task has been replaced once, so a run of less
// than 250 seconds misses the target for memory.
// Usage: main [--seconds 600] [--picture FILE]

const { values: options } = parseArgs({
  options: { seconds: { type: "string", default: "600" }, picture: { type: "string" } },
});
const agents = 50;
const replicas = 25;
const services = Array.from({ length: 40 }, (_, index) => `app${index + 1}`);
const rounds = 10;
const roundSeconds = Math.ceil(Number(options.seconds) / rounds);

console.log(`load average before: ${loadavg()[0]?.toFixed(1)}`);
const browser = await TestBrowser.launch();
const cluster = await TestCluster.create({ managers: 1 });
const manager = cluster.first;
const server = new ConsoleProcess(["-H", `unix://${manager.socket}`]);
try {
  await fillCluster();
  const page = await browser.open(await server.newAddress());
  await measurePaint(page);
  await measureChurn(page);
  if (options.picture !== undefined)
    await page.screenshot({ path: options.picture, fullPage: true });
  browser.assertClean();
} finally {
  await Promise.all([browser.close(), server.stop(), cluster.destroy()]);
}

async function fillCluster(): Promise<void> {
  // A history that fills up during the run would look like a leak.
  await skep(manager, "swarm", "update", "--task-history-limit", "1");
  const token = (await skep(manager, "swarm", "join-token", "-q", "worker")).trim();
  const crowd = new Crowd(manager.host, `${manager.host.ip}:2377`, token, agents);
  await crowd.ask(() => ({ kind: "join", count: agents }));
  await until("all agents", 120_000, async () =>
    (await nodesOf(manager)).every(({ Status }) => Status.State === "ready"),
  );
  for (const Name of services) {
    await manager.api("POST", "/services/create", {
      Name,
      Mode: { Replicated: { Replicas: replicas } },
      UpdateConfig: { Parallelism: 0 },
      TaskTemplate: {
        ContainerSpec: { Image: "web:1" },
        Placement: { Constraints: ["node.role==worker"] },
      },
    });
  }
  for (const name of services) await cluster.converged(name, replicas, { timeoutMs: 120_000 });
}

async function measurePaint(page: Page): Promise<void> {
  const times: number[] = [];
  for (let run = 0; run < 5; run += 1) {
    times.push(await paintMs(page, await server.newAddress(), services.length * replicas));
  }
  console.log(`first paint of all tasks in each run: ${times.map(Math.round).join(", ")} ms`);
  report("first paint, median", `${median(times).toFixed(0)} ms`, "<= 1000", median(times) <= 1000);
}

async function measureChurn(page: Page): Promise<void> {
  const samples: (Frames & PageMemory)[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const [frames] = await Promise.all([countFrames(page, roundSeconds), churn(round)]);
    const memory = await liveMemory(page);
    samples.push({ ...frames, ...memory });
    console.log(
      `${(round + 1) * roundSeconds} s: ${frames.newTasks} new tasks, longest frame ${frames.longestMs.toFixed(0)} ms,`,
      `heap ${memory.heapMegabytes.toFixed(2)} MB, ${memory.domNodes} DOM nodes`,
    );
  }
  if (samples.every(({ newTasks }) => newTasks === 0)) throw new Error("the page did not change");
  const rates = samples.flatMap(({ perSecond }) => perSecond);
  const worst = Math.min(...rates);
  report("frames a second", `median ${median(rates)}, worst second ${worst}`, ">= 30", worst >= 30);
  const heaps = samples.map(({ heapMegabytes }) => heapMegabytes);
  const [early, late] = [median(heaps.slice(0, 3)), median(heaps.slice(-3))];
  const growth = `${early.toFixed(2)} MB early, ${late.toFixed(2)} MB late`;
  report("live heap", growth, "growth <= 10 %", late <= early * 1.1);
}

async function churn(round: number): Promise<void> {
  for (let second = round * roundSeconds; second < (round + 1) * roundSeconds; second += 1) {
    const elapsed = pause(1000);
    const name = must(services[second % services.length], "a service");
    const { Spec, Version } = await serviceOf(manager, name);
    Spec.TaskTemplate.ForceUpdate += 1;
    await manager.api("POST", `/services/${name}/update?version=${Version.Index}`, Spec);
    await elapsed;
  }
}

function report(what: string, result: string, target: string, met: boolean): void {
  console.log(`${what}: ${result} (target ${target}: ${met ? "met" : "MISSED"})`);
}
