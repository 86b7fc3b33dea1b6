import assert from "node:assert/strict";
import { newId } from "../../../../src/base/ids.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import {
  jobScheduleReconciler,
  nextScheduleStep,
} from "../../../../src/manager/orchestrator/job-schedule-reconciler.ts";
import { reaperReconciler } from "../../../../src/manager/orchestrator/reaper-reconciler.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { serviceReconciler } from "../../../../src/manager/orchestrator/service-reconciler.ts";
import { hasEnded, observedState } from "../../../../src/manager/orchestrator/task-queries.ts";
import { checkSchedule, nextRunMs } from "../../../../src/model/job-schedule.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { createControl } from "../../../../src/platform/wiring/manager/control/all-methods.ts";
import type { Reconciler } from "../../../../src/store/reconcile-loop.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const noon = Date.parse("2026-03-01T12:00:00Z");
const minute = 60_000;

function aJob(labels: Record<string, string>, given: ServiceInput = {}) {
  return aService({
    spec: aServiceSpec({
      annotations: { name: "nightly", labels },
      replicatedJob: { maxConcurrent: 1, totalCompletions: 1 },
    }),
    jobStatus: { jobIteration: { index: 4 }, lastScheduled: toTimestamp(noon) },
    ...given,
  });
}

const running = aTask({ desiredState: "COMPLETE", jobIteration: { index: 4 } });
const ended = aTask({
  desiredState: "COMPLETE",
  jobIteration: { index: 4 },
  status: { state: "COMPLETE" },
});

/** A scheduled job in a store with the Control API and both reconcilers. */
async function startedJob(mode: ServiceSpecInput) {
  const { store, clock, seed } = createMemoryStore();
  const random = seededRandom(7);
  const control = createControl({ store, clock, random, readBarrier: async () => {} });
  const specOf = (given: ServiceSpecInput) =>
    aServiceSpec({
      annotations: { name: "nightly", labels: { "skep.schedule": "@hourly" } },
      ...given,
    });
  seed("node", aNode(), aNode({ id: "node2", spec: { annotations: { labels: { new: "yes" } } } }));
  const { service } = await control.createService({ spec: specOf(mode) });
  const id = service?.id ?? "";
  const decide = async (reconciler: Reconciler): Promise<void> => {
    const context = { nowMs: clock.now(), newId: () => newId(random) };
    await store.update((tx) => {
      for (const change of reconciler.reconcile(tx, id, context).changes) change(tx);
    });
  };
  const job = {
    /** Returns the states of the tasks by slot. */
    states: () =>
      [...store.view().tasksOfService(id)]
        .filter((task) => task.desiredState !== "REMOVE")
        .sort((a, b) => a.slot - b.slot)
        .map(observedState),
    settle: () => decide(serviceReconciler()),
    reap: () => decide(reaperReconciler),
    async runWhenDue(): Promise<void> {
      clock.advance(60 * minute);
      await decide(jobScheduleReconciler);
      await decide(serviceReconciler());
    },
    async end(state: "COMPLETE" | "FAILED"): Promise<void> {
      await store.update((tx) => {
        for (const task of tx.tasksOfService(id)) {
          if (task.status === null || hasEnded(task)) continue;
          tx.update("task", { ...task, status: { ...task.status, state } });
        }
      });
      await decide(serviceReconciler());
    },
    async update(given: ServiceSpecInput): Promise<void> {
      const version = store.view().get("service", id)?.meta?.version ?? null;
      const request = { serviceId: id, version, rollback: false, registryAuthFrom: "" };
      await control.updateService({ ...request, spec: specOf(given) });
      await decide(serviceReconciler());
    },
  };
  await job.runWhenDue();
  return job;
}

describe("scheduled jobs", () => {
  const each15 = { "skep.schedule": "*/15 * * * *" };
  const steps: {
    name: string;
    labels?: Record<string, string>;
    tasks?: (typeof running)[];
    atMs: number;
    want: unknown;
  }[] = [
    {
      name: "wait until they are due",
      atMs: noon + minute,
      want: { kind: "wait", untilMs: noon + 15 * minute },
    },
    { name: "run when they are due", atMs: noon + 15 * minute, want: { kind: "run" } },
    { name: "run once for all missed times", atMs: noon + 500 * minute, want: { kind: "run" } },
    {
      name: "run after the previous run ended",
      tasks: [ended],
      atMs: noon + 15 * minute,
      want: { kind: "run" },
    },
    {
      name: "skip a run while the previous one continues",
      tasks: [running],
      atMs: noon + 15 * minute,
      want: { kind: "skip" },
    },
    {
      name: "queue",
      labels: { ...each15, "skep.schedule.overlap": "queue" },
      tasks: [running],
      atMs: noon + 15 * minute,
      want: { kind: "wait", untilMs: undefined },
    },
    {
      name: "replace",
      labels: { ...each15, "skep.schedule.overlap": "replace" },
      tasks: [running],
      atMs: noon + 15 * minute,
      want: { kind: "run" },
    },
    {
      name: "wait until a distant date",
      labels: { "skep.schedule": "@yearly" },
      atMs: noon,
      want: { kind: "wait", untilMs: Date.UTC(2027, 0, 1) },
    },
    {
      name: "do not exist without the label",
      labels: {},
      atMs: noon,
      want: { kind: "wait", untilMs: undefined },
    },
  ];
  for (const { name, labels = each15, tasks = [], atMs, want } of steps) {
    it(name, () => assert.deepEqual(nextScheduleStep(aJob(labels), tasks, atMs), want));
  }

  it("have no tasks before their first run", () => {
    const waiting = aJob(each15, { jobStatus: { jobIteration: { index: 0 } } });
    const context = { nowMs: noon, newId: () => "t1" };
    const nodes = { get: () => undefined, all: () => [] };
    assert.deepEqual(reconcileService(waiting, [], nodes, context), []);
    const due = aJob(each15, {
      jobStatus: { jobIteration: { index: 1 }, lastExecution: toTimestamp(noon) },
    });
    assert.equal(reconcileService(due, [], nodes, context)[0]?.kind, "createTask");
  });

  it("do not restart a failed run when they are changed", async () => {
    const replicatedJob = { totalCompletions: 1 };
    const restarting = (maxAttempts: number) => aTaskSpec({ restart: { maxAttempts } });
    const job = await startedJob({ replicatedJob, task: restarting(2) });
    for (let attempt = 0; attempt < 3; attempt += 1) await job.end("FAILED");
    assert.deepEqual(job.states(), ["FAILED", "FAILED", "FAILED"]);
    await job.update({ replicatedJob, task: restarting(1) });
    await job.reap();
    await job.settle();
    assert.deepEqual(job.states(), ["FAILED", "FAILED", "FAILED"]);
    await job.runWhenDue();
    assert.deepEqual(job.states(), ["NEW"]);
  });

  it("apply a higher number of completions in the next run", async () => {
    const job = await startedJob({ replicatedJob: { maxConcurrent: 1, totalCompletions: 2 } });
    // The current run finishes with the number of completions that it started with.
    await job.update({ replicatedJob: { maxConcurrent: 1, totalCompletions: 3 } });
    await job.end("COMPLETE");
    assert.deepEqual(job.states(), ["COMPLETE", "NEW"]);
    await job.end("COMPLETE");
    await job.update({ replicatedJob: { maxConcurrent: 3, totalCompletions: 3 } });
    assert.deepEqual(job.states(), ["COMPLETE", "COMPLETE"]);
    await job.runWhenDue();
    assert.deepEqual(job.states(), ["NEW", "NEW", "NEW"]);
  });

  it("include new eligible nodes in the next run", async () => {
    const placement = { constraints: ["node.labels.new!=yes"] };
    const job = await startedJob({ globalJob: {}, task: aTaskSpec({ placement }) });
    await job.end("COMPLETE");
    await job.update({ globalJob: {} });
    assert.deepEqual(job.states(), ["COMPLETE"]);
    await job.runWhenDue();
    assert.deepEqual(job.states(), ["NEW", "NEW"]);
  });

  it("use their own time zone, including daylight saving time", () => {
    const schedule = { cron: "30 9 * * *", timezone: "Europe/Berlin", overlap: "skip" } as const;
    const next = nextRunMs(schedule, Date.parse("2026-03-28T12:00:00Z")) ?? 0;
    assert.equal(new Date(next).toISOString(), "2026-03-29T07:30:00.000Z");
  });

  const refused: { labels: Record<string, string>; job?: boolean; want: RegExp }[] = [
    {
      labels: { "skep.schedule": "every day" },
      want: /schedule "every day" \(label skep\.schedule\): write it as cron/,
    },
    { labels: { "skep.schedule": "61 * * * *" }, want: /"61 \* \* \* \*"/ },
    { labels: { "skep.schedule": "0 0 30 2 *" }, want: /never comes/ },
    {
      labels: { "skep.schedule": "@daily" },
      job: false,
      want: /only a replicated-job or global-job/,
    },
    { labels: { ...each15, "skep.schedule.timezone": "Mars/Base" }, want: /timezone "Mars\/Base"/ },
    { labels: { ...each15, "skep.schedule.overlap": "often" }, want: /skip, queue, replace/ },
    { labels: { "skep.schedule.overlap": "skip" }, want: /means nothing without/ },
  ];
  for (const { labels, job = true, want } of refused) {
    it(`are rejected with ${JSON.stringify(labels)}${job ? "" : " on a service"}`, () => {
      const mode = job ? { replicatedJob: { totalCompletions: 1 } } : {};
      const spec = aServiceSpec({ annotations: { name: "a", labels }, ...mode });
      assert.throws(() => checkSchedule(spec), want);
    });
  }
});
