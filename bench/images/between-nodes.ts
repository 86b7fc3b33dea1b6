import { loadavg } from "node:os";
import { must } from "../../src/base/assert.ts";
import { skep, TestCluster, tasksOf } from "../../test/support/cluster/test-cluster.ts";
import {
  limitRate,
  loadRandomImage,
  registryArgs,
  sentBytes,
  serveRandomImage,
} from "../../test/support/images/image-hosts.ts";
import { until } from "../../test/support/until.ts";

// Compares a service whose image is on one of five nodes with five pulls from a registry on a sixth host. Nearly all
// of the image is in one layer, which is the hardest case for sharing. Argument: its size in MB.

const imageBytes = Number(process.argv[2] ?? 300) * 1e6;
const megabitsPerSecond = 200;
const replicas = 10;
const ratioMax = 0.6;
const copiesMax = 2;

const cluster = await TestCluster.create({
  managers: 1,
  workers: 4,
  spares: 1,
  daemonArgs: registryArgs,
});
process.once("SIGINT", () => void cluster.destroy().finally(() => process.exit(130)));
try {
  for (const { host } of cluster.daemons) await limitRate(host, megabitsPerSecond);
  const pullSeconds = await pullEverywhere();
  const { seconds, copies, nodes } = await runEverywhere();
  const ratio = seconds / pullSeconds;
  const lines = [
    `${imageBytes / 1e6} MB, ${megabitsPerSecond} Mbit/s from each host, load average ${loadavg()[0]?.toFixed(1)}`,
    `five pulls from docker-registry: ${pullSeconds.toFixed(1)} s`,
    `${replicas} replicas running on ${nodes} nodes without a registry: ${seconds.toFixed(1)} s`,
    `ratio: ${ratio.toFixed(2)} (target: at most ${ratioMax})`,
    `copies that left the first node, with all its other traffic: ${copies.toFixed(2)} (target: at most ${copiesMax})`,
  ];
  process.stdout.write(`${lines.join("\n")}\n`);
  if (ratio > ratioMax || copies > copiesMax || nodes < cluster.members.length)
    process.exitCode = 1;
} finally {
  await cluster.destroy();
}

async function pullEverywhere(): Promise<number> {
  const name = await serveRandomImage(must(cluster.spares[0], "a sixth host").host, imageBytes);
  const startMs = performance.now();
  await Promise.all(cluster.members.map((daemon) => skep(daemon, "image", "pull", name)));
  const seconds = (performance.now() - startMs) / 1000;
  await Promise.all(cluster.members.map((daemon) => skep(daemon, "image", "rm", name)));
  return seconds;
}

async function runEverywhere(): Promise<{ seconds: number; copies: number; nodes: number }> {
  const { first } = cluster;
  await loadRandomImage(first, "app:1", imageBytes);
  const before = await sentBytes(first.host);
  const startMs = performance.now();
  await skep(
    first,
    "service",
    "create",
    "-d",
    "--name",
    "app",
    "--replicas",
    `${replicas}`,
    "app:1",
  );
  const allRunning = async () => {
    const running = (await tasksOf(first, "app")).filter(
      ({ Status }) => Status.State === "running",
    );
    return running.length === replicas && running;
  };
  const tasks = await until("all replicas", 300_000, allRunning, 200);
  return {
    seconds: (performance.now() - startMs) / 1000,
    copies: ((await sentBytes(first.host)) - before) / imageBytes,
    nodes: new Set(tasks.map(({ NodeID }) => NodeID)).size,
  };
}
