import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../src/base/assert.ts";
import { systemClock } from "../src/base/clock.ts";
import { silentLogger } from "../src/base/log.ts";
import { nftApply, runIn } from "../src/network/kernel/commands.ts";
import { Overlay } from "../src/overlay/overlay.ts";
import type { NetworkState, OverlayEndpoint } from "../src/overlay/state/network-state.ts";
import { createHosts } from "../test/support/cluster/test-hosts.ts";
import { median } from "./median.ts";
import { programPath } from "./member-process.ts";

// Measures what it costs each container of a node when one task comes or goes, in a network with 500 services of 20
// tasks. The peer is the smallest change that nft can make in each container.

const servicesCount = 500;
const tasksPerService = 20;
const containersCount = 20;
const changesCount = 15;
const networkId = "back";

const [execRoot, hostAddress] = process.argv.slice(2);
if (execRoot === undefined || hostAddress === undefined) await runOnTestHost();
else await measure(execRoot, hostAddress);

async function runOnTestHost(): Promise<void> {
  const network = await createHosts(2);
  try {
    const host = must(network.hosts[0], "the host");
    const args = [programPath("network-change"), join(host.stateDir, "overlay"), host.ip];
    const [exitCode] = await once(host.spawn(process.execPath, args, { stdio: "inherit" }), "exit");
    process.exitCode = exitCode ?? 1;
  } finally {
    await network.destroy();
  }
}

async function measure(folder: string, dataPathAddress: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const overlay = new Overlay({
    ...{ execRoot: folder, instance: "t", bridgeSubnet: "172.18.0.0/16" },
    ...{ dataPathAddress: () => dataPathAddress, clock: systemClock, log: silentLogger },
  });
  const all = largeNetwork();
  const fewer = { ...all, endpoints: all.endpoints.slice(1) };
  await overlay.apply(all);
  await overlay.stop(); // The periodic repair is not part of a change.
  const paths: string[] = [];
  const inEach = (work: (path: string) => Promise<unknown>) => Promise.all(paths.map(work));
  const changes = [
    () => overlay.apply(fewer),
    () => overlay.apply(all),
    () => inEach((path) => nftApply(path, "add table ip peer\n")),
  ];
  printRow(["cost", "a task goes", "a task comes", "the smallest `nft -f`"]);
  printRow(["---", "---", "---", "---"]);
  const nodeMs = await medianTimes(changes);
  printTimes("once for the node", nodeMs);
  for (let number = 0; number < containersCount; number += 1) {
    const attachments = [{ networkId, address: `10.5.255.${number + 1}/16` }];
    const options = { hostPorts: [], external: false };
    paths.push((await overlay.createSandbox(`c${number}`, attachments, options)).namespacePath);
  }
  const perContainer = (ms: number, at: number) => (ms - (nodeMs[at] ?? 0)) / containersCount;
  printTimes("for each idle container", (await medianTimes(changes)).map(perContainer));
  await inEach((path) => runIn(path, "busybox", ["ping", "-c", "1", "127.0.0.1"]));
  printTimes(
    "for each container with a connection",
    (await medianTimes(changes)).map(perContainer),
  );
}

/** Makes the changes in turns, and returns the median time of each. */
async function medianTimes(changes: readonly (() => Promise<unknown>)[]): Promise<number[]> {
  const runs = changes.map((change) => ({ change, timesMs: [] as number[] }));
  for (let round = 0; round < changesCount; round += 1) {
    for (const { change, timesMs } of runs) {
      const startMs = performance.now();
      await change();
      timesMs.push(performance.now() - startMs);
    }
  }
  return runs.map(({ timesMs }) => median(timesMs));
}

function largeNetwork(): NetworkState {
  const endpoints: OverlayEndpoint[] = [];
  const services = Array.from({ length: servicesCount }, (_, service) => {
    for (let task = 0; task < tasksPerService; task += 1) {
      const number = service * tasksPerService + task;
      endpoints.push({
        id: `e${number}`,
        networkId,
        taskId: `t${number}`,
        serviceId: `s${service}`,
        address: `10.5.${64 + Math.floor(number / 200)}.${1 + (number % 200)}/16`,
        dataPathAddress: "10.77.0.2",
        serving: true,
        local: false,
      });
    }
    const address = `10.5.${1 + Math.floor(service / 200)}.${1 + (service % 200)}/16`;
    const virtualIps = [{ networkId, address }];
    return { id: `s${service}`, name: `web${service}`, virtualIps, ports: [] };
  });
  const network = {
    ...{ id: networkId, name: networkId, vni: 4097, subnet: "10.5.0.0/16", vxlanPort: 4789 },
    ...{ gateway: "10.5.0.1", internal: false, ingress: false, nodeAddress: "" },
  };
  return { networks: [network], endpoints, services };
}

function printTimes(title: string, timesMs: readonly number[]): void {
  printRow([title, ...timesMs.map((ms) => `${ms.toFixed(1)} ms`)]);
}

function printRow(cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(" | ")} |\n`);
}
