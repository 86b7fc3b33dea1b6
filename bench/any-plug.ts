import { readFileSync } from "node:fs";
import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import { FailoverShop, floatingIp, plugs } from "../test/app/failover-shop.ts";
import { hostnameOf } from "../test/app/host-faults.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { soleHolder } from "../test/support/networks/floating.ts";
import { runBench } from "./run-bench.ts";

// Measures how long the shop pauses when a host loses its power or its link. Usage: any-plug [--only power|link]
// [--timeline], which adds what the daemons log until pages answer again, and the time of each page.

const { only, timeline } = parseArgs({
  options: { only: { type: "string" }, timeline: { type: "boolean" } },
}).values;
const targetsMs = { pages: 5_000, orders: 40_000 };
/** A slower answer belongs to the pause. */
const slowMs = 1_000;
let shop: FailoverShop | undefined;
await runBench(main, () => shop?.destroy());

async function main(): Promise<void> {
  const chosen = Object.entries(plugs).filter(([name]) => name === (only ?? name));
  if (chosen.length === 0) throw new Error("--only must be power or link");
  shop = await FailoverShop.start();
  const { cluster } = shop;
  print(`${cpus().length} cores, Linux ${release()}, Node ${process.version}\n`);
  print("| fault | the host had | pages, ≤ 5 s | orders, ≤ 40 s | met | load |");
  print("| --- | --- | --- | --- | --- | --- |");
  for (const [name, plug] of chosen) {
    for (const node of cluster.members) {
      await shop.whole();
      await shop.served();
      const roles = Object.entries({
        address: await soleHolder(floatingIp, cluster.members),
        leader: await cluster.leader(),
        primary: (await shop.primary())?.node,
      }).flatMap(([role, one]) => (one === node ? role : []));
      const sinceMs = performance.now();
      await plug.pull(node);
      const pagesMs = await shop.pages.pauseSince(sinceMs, slowMs);
      const ordersMs = await shop.orders.pauseSince(sinceMs, slowMs);
      const cells = [
        `${name} of ${hostnameOf(node)}`,
        roles.join(", ") || "a standby",
        ...[pagesMs, ordersMs].map((ms) => `${(ms / 1000).toFixed(1)} s`),
        pagesMs <= targetsMs.pages && ordersMs <= targetsMs.orders ? "yes" : "NO",
        loadavg()[0]?.toFixed(1),
      ];
      print(`| ${cells.join(" | ")} |`);
      if (timeline) {
        printLogs(cluster.members, performance.timeOrigin + sinceMs, pagesMs);
        const durations = shop.pages.durationsMs(sinceMs, ordersMs).map((ms) => ms ?? "-");
        print(`    ms for each page: ${durations.join(" ")}`);
      }
      await plug.restore(node);
    }
  }
  print(`\nAll ${await shop.assertAllRows()} acknowledged orders are stored.`);
}

function printLogs(nodes: readonly TestDaemon[], startMs: number, lengthMs: number): void {
  const entries = nodes
    .flatMap(({ logFile }) => readFileSync(logFile, "utf8").match(/^\{.*\}$/gm) ?? [])
    .map((line) => JSON.parse(line) as { time: number; hostname: string; msg: string })
    .filter(({ time }) => time >= startMs && time <= startMs + lengthMs)
    .sort((a, b) => a.time - b.time);
  for (const { time, hostname, msg } of entries) {
    print(`    ${((time - startMs) / 1000).toFixed(2)} s, ${hostname}: ${msg}`);
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
