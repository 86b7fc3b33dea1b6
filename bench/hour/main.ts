import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { must } from "../../src/base/assert.ts";
import { errorMessage } from "../../src/base/errors.ts";
import { createHosts, type TestNetwork } from "../../test/support/cluster/test-hosts.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { requirePeer } from "../install-peer.ts";
import { medianFigures } from "../median.ts";
import { runBench } from "../run-bench.ts";
import { memoryRatioMax } from "../targets.ts";
import { DeployedSwarm, image, type Memory } from "./swarm.ts";

// Gives three managers of Docker Swarm and three of Skep the same deploys at the same time, and compares their memory.
// Usage: hour [--minutes 60]

const { values: options } = parseArgs({ options: { minutes: { type: "string", default: "60" } } });
const minutes = Number(options.minutes);
const managers = 3;
const roundMs = 30_000;
const idleMs = 60_000;
/** The final figures are medians over this many deploys. */
const lastDeploys = 9;
/** Sets the snapshot interval, so that a run of any length passes a few snapshots. */
const snapshotEntriesPerMinute = 10;

let network: TestNetwork | undefined;
await runBench(main, () => network?.destroy());

async function main(): Promise<void> {
  if (!(minutes > 0)) throw new Error("--minutes must be a positive number");
  await requirePeer();
  network = await createHosts(2 * managers);
  const archive = join(must(network.hosts[0], "a host").stateDir, "image.tar");
  const peer = new DeployedSwarm("dockerd", network.hosts.slice(0, managers));
  const ours = new DeployedSwarm("skepd", network.hosts.slice(managers));
  const swarms = [peer, ours];
  await writeNewImage(archive);
  for (const swarm of swarms) await swarm.form(archive);
  await pause(idleMs);
  const idle = { peer: peer.memory(), ours: ours.memory() };
  console.log(`idle: Docker ${idle.peer.all.toFixed()} MB, Skep ${idle.ours.all.toFixed()} MB`);
  for (const swarm of swarms)
    await swarm.prepareDeploys(Math.ceil(minutes * snapshotEntriesPerMinute));

  const samples = { peer: [] as Memory[], ours: [] as Memory[] };
  let failures = 0;
  const endMs = performance.now() + minutes * 60_000;
  for (let version = 1; performance.now() < endMs; version += 1) {
    await writeNewImage(archive);
    const deploys = swarms.map((swarm) =>
      swarm.deploy(archive, version).catch((error: unknown) => {
        failures += 1;
        console.log(`a deploy failed on ${swarm.kind}: ${errorMessage(error)}`);
      }),
    );
    await Promise.all([...deploys, pause(roundMs)]);
    const [theirs, mine] = [peer.memory(), ours.memory()];
    samples.peer.push(theirs);
    samples.ours.push(mine);
    console.log(`deploy ${version}: Docker ${describe(theirs)}; Skep ${describe(mine)}`);
  }

  for (const swarm of swarms)
    for (const { text, isDone } of await swarm.housekeeping()) {
      console.log(`${swarm.kind}: ${text}${isDone ? "" : ", so the run does not count"}`);
      if (!isDone) process.exitCode = 1;
    }
  const last = (all: Memory[]) => must(medianFigures(all.slice(-lastDeploys)), "a deploy");
  const [theirs, mine] = [last(samples.peer), last(samples.ours)];
  console.log(`\n| memory of a manager | Docker Swarm | Skep | ratio | <= ${memoryRatioMax} x |`);
  console.log("| --- | --- | --- | --- | --- |");
  printRow("idle", idle.peer.all, idle.ours.all, true);
  printRow("idle, anonymous only", idle.peer.anonymous, idle.ours.anonymous);
  printRow(`after ${samples.ours.length} deploys`, theirs.all, mine.all, true);
  printRow("then, with the PSS of the DNS resolver", theirs.all, mine.withResolverPss, true);
  printRow("then, the daemons only", theirs.daemons, mine.daemons);
  printRow("then, anonymous only", theirs.anonymous, mine.anonymous);
  console.log(`\n${failures} deploys failed. Load average: ${loadavg()[2]?.toFixed(1)}.`);
  if (failures > 0) process.exitCode = 1;
}

async function writeNewImage(path: string): Promise<void> {
  const upper = [{ name: "version", content: randomBytes(500_000).toString("hex") }];
  writeFileSync(path, await buildTestImage({ tag: image, upper }));
}

function describe({ all, daemons, anonymous }: Memory): string {
  return `${all.toFixed()} MB (daemons ${daemons.toFixed()}, anonymous ${anonymous.toFixed()})`;
}

function printRow(what: string, theirs: number, mine: number, hasTarget = false): void {
  const ratio = mine / theirs;
  const met = ratio <= memoryRatioMax ? "yes" : "NO";
  const figures = `${theirs.toFixed(1)} MB | ${mine.toFixed(1)} MB | ${ratio.toFixed(2)} x`;
  console.log(`| ${what} | ${figures} | ${hasTarget ? met : ""} |`);
}
