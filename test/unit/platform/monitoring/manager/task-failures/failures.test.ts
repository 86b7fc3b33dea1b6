import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { Failure } from "../../../../../../src/gen/skep/Failure.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { FailureRecorder } from "../../../../../../src/platform/monitoring/manager/task-failures/failure-recorder.ts";
import {
  failureOf,
  withFailure,
} from "../../../../../../src/platform/monitoring/manager/task-failures/failure-records.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { eventsIn, startJournal } from "../../../../../support/fakes/memory-journal.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { exit1, task } from "../../../problems/manager/detection/tasks.ts";

describe("the records of failures", () => {
  type Given = (readonly [seconds: number, cause: string])[];
  const view = createMemoryStore().store.view();
  const series = (from: number, length: number, causeOf: (index: number) => string): Given =>
    Array.from({ length }, (_, index) => [from + 10 * index, causeOf(index)]);
  const rows: Record<string, [Given, want: string]> = {
    "keep the first and the latest of a loop": [
      series(0, 100, () => "x"),
      "0:x 970:x*97 980:x 990:x",
    ],
    "keep last night's failure through this morning's loop": [
      [[0, "first"], [9000, "oom"], ...series(40_000, 100, () => "x")],
      "0:first 9000:oom 40000:x 40970:x*97 40980:x 40990:x",
    ],
    "keep another cause within a loop": [
      series(0, 50, (index) => (index === 20 ? "oom" : "x")),
      "0:x 200:oom*20 470:x*27 480:x 490:x",
    ],
    "keep earlier series through ever new causes": [
      [[0, "first"], [9000, "oom"], ...series(40_000, 20, String)],
      "0:first 9000:oom 40000:0 40130:13*13 40140:14 40150:15 40160:16 40170:17 40180:18 40190:19",
    ],
    "drop the oldest but the first": [
      Array.from({ length: 12 }, (_, index) => [index * 1000, "x"]),
      "0:x 3000:x*3 4000:x 5000:x 6000:x 7000:x 8000:x 9000:x 10000:x 11000:x",
    ],
  };
  for (const [name, [given, want]] of Object.entries(rows)) {
    it(name, () => {
      const records = given
        .map(([seconds, cause]) => ({
          ...failureOf(task("FAILED", seconds, cause), view),
          at: toTimestamp(seconds * 1000),
        }))
        .reduce<Failure[]>(withFailure, []);
      const texts = records.map(
        ({ at, cause, count }) => `${at?.seconds}:${cause}${count > 1 ? `*${count}` : ""}`,
      );
      assert.equal(texts.join(" "), want);
    });
  }
});

describe("the failure recorder", () => {
  let memory: MemoryStore;
  let recorder: FailureRecorder;
  let log: (taskId: string) => string[];
  let counts: { tasks: number; reads: number; writes: number };

  const start = (): void => {
    recorder = new FailureRecorder({
      store: memory.store,
      clock: memory.clock,
      log: silentLogger,
      logs: {
        async subscribe({ selector }, deliver) {
          counts.reads += 1;
          const taskId = selector?.taskIds[0] ?? "";
          const context = { taskId, serviceId: "", nodeId: "" };
          const line = { context, timestamp: null, stream: "STDOUT" } as const;
          await deliver(log(taskId).map((text) => ({ ...line, data: Buffer.from(`${text}\n`) })));
        },
      },
    });
    recorder.start();
  };
  const fail = async (number = 1, serviceId = "service1"): Promise<void> => {
    const tasks = Array.from({ length: number }, () =>
      aTask({ id: `t${++counts.tasks}`, serviceId }),
    );
    memory.seed("task", ...tasks);
    const timestamp = toTimestamp(memory.clock.now());
    await memory.store.update((tx) => {
      for (const { id } of tasks) {
        const { status } = task("FAILED", 0, exit1, { status: { timestamp } });
        tx.update("task", { ...must(tx.get("task", id), id), status });
      }
    });
  };
  const records = (id = "service1") =>
    memory.store.view().get("service", id)?.failures?.records ?? [];
  const total = () => records().reduce((sum, { count }) => sum + count, 0);

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("node", aNode());
    memory.seed("service", aService());
    counts = { tasks: 0, reads: 0, writes: 0 };
    memory.store.subscribe((events) => {
      if (events.some(({ table, kind }) => table === "service" && kind === "update"))
        counts.writes += 1;
    });
    log = (taskId) => [`log of ${taskId}`];
    start();
  });
  afterEach(() => recorder.stop());

  it("writes the first failure at once, as an event that is no update", async () => {
    const journal = startJournal(memory);
    await fail();
    await memory.clock.run(0);
    assert.deepEqual(records()[0]?.logLines, ["log of t1"]);
    const shown = (await eventsIn(journal)).map(({ action, attributes: { task, node, cause } }) => [
      action,
      task,
      node,
      cause,
    ]);
    assert.deepEqual(shown, [["fail", "web.1", "host1", exit1]]);
    const upgraded = createMemoryStore(memory.clock);
    const afterUpgrade = startJournal(upgraded);
    await upgraded.store.stateMachine.restore(memory.store.stateMachine.snapshot());
    assert.deepEqual(await eventsIn(afterUpgrade), await eventsIn(journal));
    await memory.clock.run(2000);
    assert.equal(memory.clock.pending, 0);
  });

  it("writes twice a minute while a thousand tasks keep failing", async () => {
    for (let second = 0; second < 60; second += 1) {
      await fail(200);
      await memory.clock.run(1000);
    }
    await memory.clock.run(60_000);
    assert.deepEqual([counts.writes, counts.reads, total()], [3, 4, 12_000]);
    assert.deepEqual(
      [records()[0]?.logLines, records().at(-1)?.logLines],
      [["log of t1"], ["log of t12000"]],
    );
  });

  it("writes once a second when many services fail", async () => {
    const ids = Array.from({ length: 95 }, (_, index) => `s${index}`);
    for (const id of ids) {
      memory.seed("service", aService({ id, spec: aServiceSpec({ annotations: { name: id } }) }));
      await fail(1, id);
    }
    await memory.clock.run(4500);
    assert.equal(counts.writes, 5);
    await memory.clock.run(10_000);
    assert.ok(ids.every((id) => records(id)[0]?.logLines.length === 1));
  });

  it("limits the lines", async () => {
    log = () => Array.from({ length: 50 }, (_, index) => `${index} ${"x".repeat(9999)}`);
    await fail();
    await memory.clock.run(0);
    const starts = records()[0]?.logLines.map((line) => `${line.slice(0, 2)}/${line.length}`);
    assert.deepEqual(starts, ["45/500", "46/500", "47/500", "48/500", "49/500"]);
  });

  it("keeps the cause if the node does not answer", async () => {
    log = () => assert.fail("the node is down");
    await fail();
    await memory.clock.run(5000);
    assert.deepEqual(
      [records()[0]?.cause, records()[0]?.logError],
      [exit1, "its node did not send the log"],
    );
  });

  it("asks again for the log of a node that is just connecting", async () => {
    log = () => (counts.reads < 3 ? assert.fail("the node is not there") : ["late"]);
    await fail();
    await memory.clock.run(1000);
    assert.deepEqual(records()[0]?.logLines, ["late"]);
  });

  it("under a new leader adds what the former one has missed", async () => {
    await fail();
    await memory.clock.run(2000);
    await fail();
    await recorder.stop();
    start();
    await memory.clock.run(60_000);
    assert.deepEqual([records().map(({ taskId }) => taskId), total()], [["t1", "t2"], 2]);
  });
});
