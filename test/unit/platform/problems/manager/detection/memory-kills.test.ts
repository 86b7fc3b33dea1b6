import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { nextStatus } from "../../../../../../src/manager/dispatcher/status-intake.ts";
import { ClusterMetrics } from "../../../../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { currentRows } from "../../../../../../src/platform/monitoring/manager/metrics/current-rows.ts";
import type { Reading } from "../../../../../../src/platform/monitoring/manager/metrics/reading.ts";
import { FailureRecorder } from "../../../../../../src/platform/monitoring/manager/task-failures/failure-recorder.ts";
import { killProblems } from "../../../../../../src/platform/problems/manager/detection/kill-problems.ts";
import { failureEntries } from "../../../../../../src/platform/problems/manager/journal/service-entries.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";

describe("kills for memory", () => {
  let memory: MemoryStore;
  let recorder: FailureRecorder;
  let metrics: ClusterMetrics;

  const lead = (): void => {
    recorder = new FailureRecorder({
      ...memory,
      log: silentLogger,
      logs: { subscribe: async () => {} },
    });
    recorder.start();
    metrics = new ClusterMetrics(memory);
  };
  const report = (memoryKills: number, state: TaskState = "RUNNING") =>
    memory.store.update((tx) => {
      const task = must(tx.get("task", "a"), "the task");
      const reported = must(aTask({ status: { state, memoryKills } }).status, "the status");
      const status = nextStatus(task, "node1", reported, {
        managerId: "m",
        nowMs: memory.clock.now(),
      });
      if (status) tx.update("task", { ...task, status });
    });
  const service = () => must(memory.store.view().get("service", "service1"), "the service");
  const records = () =>
    service().failures?.records.map(({ count, isKill }) => `${count} ${isKill ? "kill" : "end"}`);
  const problems = () => killProblems(memory.store.view(), service(), memory.clock.now());
  const shown = async () =>
    (await currentRows(metrics, { serviceId: "", nodeId: "" }, false)).services[0]?.memoryKills;

  beforeEach(async () => {
    memory = createMemoryStore();
    memory.seed("node", aNode());
    memory.seed("service", aService());
    memory.seed("task", {
      ...aTask({ id: "a", nodeId: "node1" }),
      spec: service().spec?.task ?? null,
    });
    lead();
    memory.store.subscribe((events) => {
      for (const event of events) metrics.apply(event);
    });
    await report(0);
  });
  afterEach(() => recorder.stop());

  it("are counted once across an election and repeated reports, and outlast their task", async () => {
    await report(2);
    await memory.clock.run(2_000);
    assert.deepEqual(problems(), []);
    await report(12);
    const before = problems();
    assert.match(before[0]?.text ?? "", /killed 12 of its processes; it has no limit/);
    await recorder.stop();
    lead();
    for (const count of [12, 0, 12]) await report(count);
    await memory.clock.run(40_000);
    assert.deepEqual([records(), await shown(), problems()], [["2 kill", "10 kill"], 12, before]);
    await report(13, "FAILED");
    await memory.store.update((tx) => tx.remove("task", "a"));
    await memory.clock.run(40_000);
    assert.deepEqual([records()?.slice(2), await shown()], [["1 end"], 13]);
    assert.deepEqual(service().failures?.kills?.counted, {});
    assert.deepEqual(
      failureEntries(service()).map(({ id }) => id),
      ["failure/a/2", "failure/a/12", "failure/a"],
    );
  });

  it("are a problem without a break until an hour has passed without one", async () => {
    const applied = () => memory.store.view().get("task", "a")?.status?.appliedAt;
    const runningSince = applied();
    for (const count of [1, 2, 3, 4]) {
      await report(count);
      await memory.clock.run(50 * 60_000);
      assert.equal(problems().length, count < 3 ? 0 : 1);
    }
    await memory.clock.run(11 * 60_000);
    assert.deepEqual([problems(), await shown(), applied()], [[], undefined, runningSince]);
  });

  it("are no problem again after an update and its rollback", async () => {
    await report(5);
    await memory.clock.run(2_000);
    assert.equal(problems().length, 1);
    for (const spec of [
      aServiceSpec({ task: { container: { image: "other" } } }),
      service().spec,
    ]) {
      await memory.store.update((tx) => tx.update("service", { ...service(), spec }));
      await memory.clock.run(2_000);
      assert.deepEqual([problems(), records()], [[], ["5 kill"]]);
    }
  });

  it("appear in one reading each, beside the volumes, while a silent node has none", async () => {
    const readings: Reading[] = [];
    metrics.onReadings((all) => readings.push(...all));
    metrics.hosts.add("node1", {
      usage: null,
      volumes: [{ name: "data", bytes: 7, stack: "", services: ["web"] }],
    });
    await report(4, "FAILED");
    await memory.clock.run(20_000);
    const of = (kind: string) =>
      readings
        .filter(({ subject }) => subject.kind === kind)
        .map(({ values }) => values.memoryKills ?? values.size);
    assert.deepEqual([of("service"), of("node"), of("volume")], [[4, 0, 0, 0], [4], [7, 7, 7]]);
  });
});
