import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import type { Usage } from "../../../../../../src/gen/skep/Usage.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { ClusterMetrics } from "../../../../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { currentRows } from "../../../../../../src/platform/monitoring/manager/metrics/current-rows.ts";
import { historyJson } from "../../../../../../src/rest/translate/cluster/metrics.ts";
import { aNode, aService, aTask } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { aUsage, unknownRates } from "../../../../../support/fakes/usage.ts";
import { recordedMeans } from "../../../../../support/history/recorded-means.ts";

describe("the leader's metrics", () => {
  let memory: MemoryStore;
  let metrics: ClusterMetrics;

  const running = (given: TaskInput) =>
    aTask({ nodeId: "node1", status: { state: "RUNNING" }, ...given });
  const report = (nodeId: string, taskId: string, given: Partial<Usage> = {}) =>
    metrics.report(nodeId, [{ taskId, usage: aUsage(given) }]);
  const rows = (nodeId = "") => currentRows(metrics, { serviceId: "", nodeId }, true);
  const service = async (nodeId = "") => must((await rows(nodeId)).services[0], "the service");
  const cpuCurve = (id: string) => historyJson(metrics.taskHistory(id, 3_600_000)).CPUs;
  const end = (id: string, state: TaskState) =>
    memory.store.update((tx) => {
      const { status } = aTask({ status: { state, appliedAt: toTimestamp(memory.clock.now()) } });
      tx.update("task", { ...must(tx.get("task", id), id), status });
    });

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("node", aNode(), aNode({ id: "node2" }));
    memory.seed("service", aService());
    memory.seed(
      "task",
      running({ id: "a", slot: 1 }),
      running({ id: "b", slot: 2, nodeId: "node2" }),
    );
    metrics = new ClusterMetrics(memory);
    memory.store.subscribe((events) => {
      for (const event of events) metrics.apply(event);
    });
  });

  it("add up tasks, including those without network rates", async () => {
    report("node1", "a", unknownRates);
    report("node2", "b", { cpus: 1 });
    assert.deepEqual((await service()).usage, aUsage({ cpus: 1.5, memoryBytes: 2 ** 21 }));
    assert.deepEqual((await service("node1")).usage, aUsage(unknownRates));
    assert.deepEqual(
      (await rows()).nodes.map(({ row }) => row?.usage?.cpus),
      [0.5, 1],
    );
    assert.equal(metrics.recentSamples("a")[0]?.connectionsPerSecond, undefined);
  });

  it("ignore other nodes' tasks, unknown tasks and impossible values", async () => {
    report("node1", "b");
    report("node1", "unknown");
    for (const cpus of [-1, Number.NaN, Number.POSITIVE_INFINITY]) report("node1", "a", { cpus });
    metrics.report("node1", [{ taskId: "a", usage: null }]);
    const { usage, runningTasks, measuredTasks } = await service();
    assert.deepEqual([usage, runningTasks, measuredTasks], [null, 2, 0]);
    assert.equal(memory.clock.pending, 0);
  });

  it("keep the last six samples with the leader's times", async () => {
    for (let cpus = 1; cpus <= 8; cpus += 1) {
      await memory.clock.run(5_000);
      report("node1", "a", { cpus });
    }
    assert.deepEqual(
      metrics.recentSamples("a").map(({ cpus }) => cpus),
      [3, 4, 5, 6, 7, 8],
    );
    assert.equal(metrics.recentSamples("a").at(-1)?.atMs, memory.clock.monotonic());
  });

  it("show a gap, and not zero, while a node is silent", async () => {
    report("node1", "a");
    const means = recordedMeans(metrics, memory);
    await memory.clock.run(39_000);
    assert.equal((await service()).usage, null);
    report("node1", "a", { cpus: 2 });
    await memory.clock.run(5_000);
    assert.deepEqual((await means("service1")).CPUs, [0.5, 0.5, null, null, 2]);
    assert.deepEqual((await means("service1")).MeasuredTasks, [1, 1, 0, 0, 1]);
    metrics.stop();
    assert.equal(memory.clock.pending, 0);
  });

  it("keep a failed task's history until the task is removed, and rest without tasks", async () => {
    report("node1", "a");
    await memory.clock.run(1_000);
    await end("a", "FAILED");
    report("node1", "a");
    await memory.clock.run(20_000);
    assert.deepEqual(
      [cpuCurve("a"), metrics.recentSamples("a"), memory.clock.pending],
      [[0.5], [], 0],
    );
    await memory.store.update((tx) => tx.remove("task", "a"));
    assert.deepEqual(cpuCurve("a"), []);
  });

  const endings: { name: string; given?: TaskInput; state: TaskState; want: number }[] = [
    { name: "a failure", state: "FAILED", want: 1 },
    { name: "a failure of a global task", given: { slot: 0 }, state: "FAILED", want: 1 },
    { name: "an exit with code 0", state: "COMPLETE", want: 1 },
    { name: "a requested stop", state: "SHUTDOWN", want: 0 },
    { name: "a completed job", given: { desiredState: "COMPLETE" }, state: "COMPLETE", want: 0 },
    {
      name: "a final failure",
      given: { spec: { restart: { condition: "RESTART_NONE" } } },
      state: "FAILED",
      want: 0,
    },
  ];
  for (const { name, given, state, want } of endings) {
    it(`count ${want === 0 ? "no" : "a"} restart for ${name}`, async () => {
      memory.seed("task", running({ id: "c", slot: 3, ...given }));
      await end("c", state);
      assert.equal((await service()).restarts, want);
      assert.deepEqual(
        (await rows()).nodes.map(({ row }) => row?.restarts),
        [want, 0],
      );
    });
  }

  it("count a slot's restarts under the former leader, for an hour", async () => {
    await end("a", "FAILED");
    memory.seed("task", running({ id: "c", slot: 1 }));
    memory.clock.advance(59 * 60_000);
    metrics = new ClusterMetrics(memory);
    assert.deepEqual(
      (await rows()).tasks.map(({ row }) => row?.restarts),
      [1, 0],
    );
    memory.clock.advance(2 * 60_000);
    assert.equal((await service()).restarts, 0);
  });

  it("list the busiest of too many tasks", async () => {
    const task = aTask();
    const visit: ClusterMetrics["visit"] = async (_, visitor) => {
      for (let cpus = 1; cpus <= 5_002; cpus += 1) {
        visitor.task(task, {
          usage: aUsage({ cpus }),
          restarts: 0,
          runningTasks: 1,
          measuredTasks: 1,
        });
      }
    };
    const { tasks, omittedTasks } = await currentRows(
      { visit, volumes: () => [] },
      { serviceId: "", nodeId: "" },
      true,
    );
    assert.deepEqual([tasks.length, tasks.at(-1)?.row?.usage?.cpus, omittedTasks], [5_000, 3, 2]);
  });
});
