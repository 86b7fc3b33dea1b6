import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { ClusterMetricsJson } from "../../src/api/wire/metrics.ts";
import { must } from "../../src/base/assert.ts";
import {
  getJson,
  nodeIdOf,
  skep,
  type TestCluster,
} from "../../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { until } from "../../test/support/until.ts";
import { Crowd } from "../agents-crowd.ts";
import { median } from "../median.ts";

/** The CPU time of a process without and with metrics, in percent of one core. */
export interface Cost {
  readonly before: number;
  readonly after: number;
}

export const idleImage = { tag: "idle:1", cmd: ["/bin/sleep", "86400"] };

/** V8 collects the garbage of a burst of work some seconds later. */
const settleMs = 25_000;
const windowSeconds = 10;

/**
 * Measures the leader with 1,000 tasks on simulated agents, which first send no metrics. A daemon cannot switch its
 * metrics off, so one more of these agents runs in a process of its own, and reads 20 containers of the real worker.
 */
export async function measureCpu(
  cluster: TestCluster,
  agents: number,
  seconds: number,
): Promise<{ leader: Cost; agent: Cost }> {
  const { first: leader } = cluster;
  const worker = must(cluster.workers[0], "the worker");
  const workerId = await nodeIdOf(worker);
  const token = (await skep(leader, "swarm", "join-token", "-q", "worker")).trim();
  const crowd = new Crowd(worker.host, `${leader.host.ip}:2377`, token, agents);
  const single = new Crowd(worker.host, `${leader.host.ip}:2377`, token, 1);
  const measure = async (measuredTasks: number): Promise<[number, number]> => {
    await pause(settleMs);
    const percents = await Promise.all([cpuPercent(leader, seconds), cpuPercent(single, seconds)]);
    assert.equal(await count(leader, "MeasuredTasks"), measuredTasks);
    return percents;
  };
  const untilRunning = (tasks: number) =>
    until(
      `${tasks} tasks`,
      120_000,
      async () => (await count(leader, "RunningTasks")) === tasks,
      1_000,
    );
  try {
    await create(leader, "real", 20, `node.id==${workerId}`);
    await untilRunning(20);
    const pids = (await cluster.containersOf("real")).map(({ pid }) => pid);
    await single.ask(() => ({ kind: "join", count: 1 }));
    await single.ask(() => ({ kind: "metrics", isOn: false }));
    await single.ask(() => ({ kind: "read-containers", pids }));
    await create(leader, "single", 20, `node.id!=${workerId}`);
    const [task] = await cluster.converged("single", 20);
    // Its containers run on, and the leader gets no metrics at all.
    await worker.stop();
    await crowd.ask(() => ({ kind: "join", count: agents / crowd.size }));
    await crowd.ask(() => ({ kind: "metrics", isOn: false }));
    await skep(leader, "node", "rm", "--force", workerId);
    for (let service = 0; service < 20; service += 1) {
      await create(leader, `simulated-${service}`, 50, `node.id!=${task?.NodeID}`);
    }
    await untilRunning(1_020);
    const before = await measure(0);
    for (const each of [crowd, single]) await each.ask(() => ({ kind: "metrics", isOn: true }));
    const after = await measure(1_020);
    return {
      leader: { before: before[0], after: after[0] },
      agent: { before: before[1], after: after[1] },
    };
  } finally {
    crowd.stop();
    single.stop();
  }
}

async function create(
  leader: TestDaemon,
  name: string,
  replicas: number,
  constraint: string,
): Promise<void> {
  const { status, body } = await leader.api("POST", "/services/create", {
    Name: name,
    Mode: { Replicated: { Replicas: replicas } },
    TaskTemplate: {
      ContainerSpec: { Image: idleImage.tag },
      Placement: { Constraints: ["node.role==worker", constraint] },
    },
  });
  assert.equal(status, 201, JSON.stringify(body));
}

async function count(leader: TestDaemon, field: "RunningTasks" | "MeasuredTasks"): Promise<number> {
  const { Services } = await getJson<ClusterMetricsJson>(leader, "/swarm/metrics?tasks=false");
  return Services.reduce((sum, service) => sum + service[field], 0);
}

/** The median of short windows, because one full garbage collection takes longer than a minute of metrics. */
async function cpuPercent({ pid }: TestDaemon | Crowd, seconds: number): Promise<number> {
  // The clock ticks of /proc/PID/stat would be too coarse.
  const nanos = (): number =>
    readdirSync(`/proc/${pid}/task`)
      .map((thread) => readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"))
      .reduce((sum, text) => sum + Number.parseInt(text, 10), 0);
  const percents: number[] = [];
  while (percents.length * windowSeconds < seconds) {
    const from = nanos();
    await pause(windowSeconds * 1_000);
    percents.push((100 * (nanos() - from)) / 1e9 / windowSeconds);
  }
  return median(percents);
}
