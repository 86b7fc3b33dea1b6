import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import { FailoverShop, floatingIp, plugs } from "../test/app/failover-shop.ts";
import { hostnameOf } from "../test/app/host-faults.ts";
import { soleHolder } from "../test/support/floating.ts";
import { runBench } from "./run-bench.ts";

// Measures how long the shop pauses when a host loses its power or its link. Usage: any-plug [--only power|link]

const { only } = parseArgs({ options: { only: { type: "string" } } }).values;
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
      await plug.restore(node);
    }
  }
  print(`\nAll ${await shop.assertAllRows()} acknowledged orders are stored.`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
