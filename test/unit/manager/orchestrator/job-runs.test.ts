import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { startOrchestration } from "../../../../src/manager/orchestrator/orchestration.ts";
import { shouldRun } from "../../../../src/manager/orchestrator/task-queries.ts";
import { checkJobTimeout } from "../../../../src/model/job-timeout.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { serviceProblems } from "../../../../src/platform/problems/manager/detection/service-problems.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { createMemoryStore, type MemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const replicatedJob = { maxConcurrent: 1, totalCompletions: 1 };
const eachMinute = { "skep.schedule": "* * * * *" };
const limit = { "skep.job-timeout": "200s" };

describe("the runs of a job", () => {
  let memory: MemoryStore;
  let loops: { stop(): Promise<void> };

  const wait = (seconds: number) => memory.clock.run(seconds * 1_000);
  const job = () => must(memory.store.view().get("service", "job"), "the job");
  const live = () => memory.store.view().tasksOfService("job").filter(shouldRun);
  const problem = () =>
    serviceProblems(memory.store.view(), job(), memory.clock.now())[0]?.text ?? "";
  const report = (state: TaskState, err = "") =>
    memory.store.update((tx) => {
      const task = must(live()[0], "a live task");
      tx.update("task", {
        ...task,
        nodeId: "a",
        status: {
          ...must(task.status, "its status"),
          state,
          err,
          appliedAt: toTimestamp(memory.clock.now()),
        },
      });
    });
  const start = async (labels: Record<string, string>, mode: object = { replicatedJob }) => {
    memory = createMemoryStore();
    await memory.clock.run(60_000 - (memory.clock.now() % 60_000));
    const task = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
    const spec = aServiceSpec({ annotations: { name: "job", labels }, task, ...mode });
    const jobStatus = {
      jobIteration: { index: 1 },
      lastExecution: toTimestamp(memory.clock.now()),
    };
    memory.seed("node", aNode({ id: "a" }));
    memory.seed("service", aService({ id: "job", spec, jobStatus }));
    loops = startOrchestration({ ...memory, random: seededRandom(1), log: silentLogger });
    await wait(1);
  };

  afterEach(() => loops.stop());

  for (const [overlap, afterOne, afterTwo] of [
    ["skip", /^$/, /keeps later runs/],
    ["queue", /^$/, /keeps later runs/],
    ["replace", /replaced it/, /replaced it/],
  ] as const) {
    it(`are a problem if they hang, with the overlap ${overlap}`, async () => {
      await start({ ...eachMinute, "skep.schedule.overlap": overlap });
      await report("RUNNING");
      await wait(90);
      assert.match(problem(), afterOne);
      await wait(40);
      assert.match(problem(), afterTwo);
    });
  }

  const daily = { "skep.schedule": "@daily" };
  /** Fails each task as soon as it may run. Returns the seconds at which they did so in two minutes. */
  const attempts = async () => {
    const seconds: number[] = [];
    for (let second = 0; second < 120; second += 1) {
      if (live()[0]?.desiredState === "COMPLETE") {
        seconds.push(second);
        await report("FAILED", "exit 3");
      }
      await wait(1);
    }
    return seconds;
  };

  for (const mode of [{ replicatedJob }, { globalJob: {} }]) {
    it(`have three attempts at growing intervals as a scheduled ${Object.keys(mode)}, also without a history`, async () => {
      await start(daily, { ...mode, task: aTaskSpec() });
      memory.seed(
        "cluster",
        aCluster({ spec: { orchestration: { taskHistoryRetentionLimit: 0 } } }),
      );
      assert.deepEqual(await attempts(), [0, 10, 40]);
      assert.match(problem(), /has failed: exit 3/);
      await wait(86_400);
      assert.deepEqual(await attempts(), [0, 10, 40]);
    });
  }

  for (const [name, labels, task] of [
    ["by their user's policy", daily, aTaskSpec({ restart: { condition: "RESTART_ON_FAILURE" } })],
    ["without a schedule", {}, aTaskSpec()],
  ] as const) {
    it(`are repeated without a limit ${name}`, async () => {
      await start(labels, { replicatedJob, task });
      assert.equal((await attempts()).length, 24);
    });
  }

  it("are a problem from a failure until one completes", async () => {
    await start(eachMinute);
    await wait(57);
    await report("FAILED", "exit 3");
    await wait(30);
    assert.match(problem(), /previous run has failed: exit 3/);
    await report("COMPLETE");
    assert.equal(problem(), "");
    await wait(60);
    assert.equal(problem(), "");
  });

  for (const mode of [{ replicatedJob }, { globalJob: {} }]) {
    for (const hasStarted of [true, false]) {
      it(`fail for good at the limit: ${Object.keys(mode)}, ${hasStarted ? "running" : "waiting"}`, async () => {
        await start(limit, mode);
        if (hasStarted) await report("RUNNING");
        await wait(195);
        assert.equal(live().length, 1);
        await wait(60);
        assert.match(problem(), /has failed: .*time limit of 200 s/);
        assert.deepEqual(live(), []);
      });
    }
  }

  it("may take as long as their limit, and go on after one that exceeds it", async () => {
    await start({ ...eachMinute, ...limit });
    await report("RUNNING");
    await wait(190);
    assert.equal(problem(), "");
    await wait(60);
    assert.match(problem(), /runs again.*time limit/);
  });

  it("stay complete after their limit", async () => {
    await start(limit);
    await report("COMPLETE");
    await wait(300);
    assert.equal(problem(), "");
  });
});

describe("a job's time limit", () => {
  it("is refused if it is malformed, or the service is no job", () => {
    for (const text of ["", "30", "-1s", "5ms", "9999h"]) {
      const annotations = { labels: { "skep.job-timeout": text } };
      assert.throws(
        () => checkJobTimeout(aServiceSpec({ annotations, replicatedJob })),
        /from 1s to/,
      );
    }
    assert.throws(
      () => checkJobTimeout(aServiceSpec({ annotations: { labels: limit } })),
      /only a replicated-job/,
    );
  });
});
