import assert from "node:assert/strict";
import { nodesOf, pidsOf, skep, sorted, type TestCluster } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";
import { assertConsistent, describeHistory, longestGapMs } from "./consensus-check.ts";
import { ConsensusLoad, type LoadHistory } from "./consensus-load.ts";

/** Causes faults while clients call all managers. */
export type Faults = (load: ConsensusLoad) => Promise<void>;

let scenarios = 0;

/**
 * Runs `faults` under load, lets the cluster recover, and checks that the registers are linearizable, that no
 * acknowledged config is lost, and that the containers of service "web" kept running. Returns the history for further
 * checks.
 */
export async function runScenario(cluster: TestCluster, faults: Faults): Promise<LoadHistory> {
  const { managers } = cluster;
  scenarios += 1;
  const containers = pidsOf(await cluster.containersOf("web"));
  const load = await ConsensusLoad.start(managers, `s${scenarios}`);
  let history: LoadHistory;
  try {
    await progressOn(load, managers);
    await faults(load);
    await allReachable(cluster);
    await progressOn(load, managers);
  } finally {
    history = await load.stop();
  }
  process.stdout.write(
    `      ${describeHistory(history)}; longest time without a write ${longestGapMs(history)} ms\n`,
  );
  await assertConsistent(history, managers);
  for (const pid of containers.values()) process.kill(pid, 0);
  return history;
}

/** Waits until a new call has succeeded on each of these managers. */
export async function progressOn(
  load: ConsensusLoad,
  daemons: readonly TestDaemon[],
  timeoutMs = 20_000,
): Promise<void> {
  const since = performance.now();
  const behind = (): string[] =>
    daemons.filter((daemon) => load.succeeded(daemon, since) < 5).map(({ host }) => host.name);
  await until("progress", timeoutMs, () => behind().length === 0).catch((error: unknown) => {
    throw new Error(`${String(error)}: none on ${behind().join(", ")}`);
  });
}

/** Waits until every manager sees all managers as ready and reachable. */
export async function allReachable({ managers }: TestCluster): Promise<void> {
  await until("every manager reachable", 30_000, async () => {
    const lists = await Promise.all(managers.map((daemon) => nodesOf(daemon).catch(() => [])));
    return lists.every((nodes) => {
      const well = nodes.filter(
        ({ ManagerStatus, Status }) =>
          ManagerStatus?.Reachability === "reachable" && Status.State === "ready",
      );
      return well.length === managers.length;
    });
  });
}

/** Creates a service whose containers must survive all faults of the managers. */
export async function startWorkload(cluster: TestCluster, replicas: number): Promise<void> {
  await cluster.heartbeatEvery("20s");
  const create = `service create -d --name web --replicas ${replicas} --no-healthcheck skep-web:1`;
  await skep(cluster.first, ...create.split(" "));
  await cluster.converged("web", replicas);
}

/** Waits until the service is stable, and checks that it still has the containers in `before`. */
export async function assertSameContainers(
  cluster: TestCluster,
  before: ReadonlyMap<string, number>,
): Promise<void> {
  await cluster.converged("web", before.size);
  const after = pidsOf(await cluster.containersOf("web"));
  assert.deepEqual(sorted(after.keys()), sorted(before.keys()));
  assert.deepEqual(after, new Map(before));
}

/** Waits in real time while a fault continues. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
