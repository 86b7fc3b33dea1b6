import { must } from "../../src/base/assert.ts";
import { newId } from "../../src/base/ids.ts";
import type { Task } from "../../src/gen/skep/Task.ts";
import { usageIntervalMs } from "../../src/model/usage.ts";
import { ClusterMetrics } from "../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { aNode, aService, aTask } from "../../test/support/fakes/builders.ts";
import { settle } from "../../test/support/fakes/fake-clock.ts";
import { createBareStore, type MemoryStore } from "../../test/support/fakes/memory-proposer.ts";
import { aUsage } from "../../test/support/fakes/usage.ts";
import { seededRandom } from "../../test/support/seeded-random.ts";

export interface Load {
  readonly tasks: number;
  readonly nodes: number;
  /** In simulated time. */
  readonly minutes: number;
  /** Failed tasks are replaced, and stay in the store. */
  readonly failuresPerSecond: number;
}

const tasksPerService = 50;
const random = seededRandom(1);

/** Runs the leader's metrics on a store in memory, and measures what is freed when they are dropped. */
export async function measureMemory(
  load: Load,
): Promise<{ megabytes: number; stepSeconds: number }> {
  const memory = createBareStore();
  const { bytes, stepSeconds } = await run(memory, load);
  const megabytes = (bytes - (await usedBytes())) / 1e6;
  memory.store.view(); // The store must outlive the second measurement.
  return { megabytes, stepSeconds };
}

async function run(
  memory: MemoryStore,
  load: Load,
): Promise<{ bytes: number; stepSeconds: number }> {
  const { store, clock } = memory;
  const running = seed(memory, load);
  const metrics = new ClusterMetrics(memory);
  const unsubscribe = store.subscribe((events) => {
    for (const event of events) metrics.apply(event);
  });
  const usage = aUsage();
  const { status: failed } = aTask({ status: { state: "FAILED" } });
  for (let ms = 0; ms < load.minutes * 60_000; ms += usageIntervalMs) {
    await store.update((tx) => {
      for (const task of running.splice(0, (load.failuresPerSecond * usageIntervalMs) / 1_000)) {
        const next = { ...task, id: newId(random) };
        tx.update("task", { ...must(tx.get("task", task.id), "the task"), status: failed });
        tx.create("task", next);
        running.push(next);
      }
    });
    for (const { id, nodeId } of running) metrics.report(nodeId, [{ taskId: id, usage }]);
    await clock.run(usageIntervalMs);
  }
  const { stepSeconds } = metrics.taskHistory(must(running[0], "a task").id, 0);
  running.length = 0;
  const bytes = await usedBytes();
  metrics.stop();
  unsubscribe();
  return { bytes, stepSeconds };
}

function seed(memory: MemoryStore, load: Load): Task[] {
  const nodes = Array.from({ length: load.nodes }, () => aNode({ id: newId(random) }));
  memory.seed("node", ...nodes);
  const template = aTask({ status: { state: "RUNNING" } });
  const running: Task[] = [];
  while (running.length < load.tasks) {
    const serviceId = newId(random);
    memory.seed("service", aService({ id: serviceId, spec: { annotations: { name: serviceId } } }));
    for (let slot = 1; slot <= tasksPerService; slot += 1) {
      const nodeId = must(nodes[running.length % nodes.length], "a node").id;
      running.push({ ...template, id: newId(random), serviceId, nodeId, slot });
    }
    memory.seed("task", ...running.slice(-tasksPerService));
  }
  return running;
}

async function usedBytes(): Promise<number> {
  for (let turn = 0; turn < 3; turn += 1) {
    await settle();
    must(globalThis.gc, "node's flag --expose-gc")();
  }
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
