import assert from "node:assert/strict";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import {
  mayRestart,
  promotionTimeMs,
  replacementTimeMs,
} from "../../../../src/manager/orchestrator/restart-policy.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { aNode, aTask, aTaskSpec } from "../../../support/fakes/builders.ts";

const t0 = 1_700_000_000_000;

/** A task that was created at second `at` and reached `state` at second `until`. */
function made(at: number, state: TaskState, until: number, given: TaskInput = {}): Task {
  return aTask({
    id: `t${at}`,
    meta: { version: { index: 1 }, createdAt: toTimestamp(t0 + at * 1000) },
    status: { state, timestamp: toTimestamp(t0 + until * 1000) },
    ...given,
  });
}

describe("mayRestart after a fault of the node, with the policy none", () => {
  const cases = [
    { name: "the task has never run", runningAt: null, want: true },
    { name: "the task has run", runningAt: toTimestamp(t0), want: false },
  ];
  for (const { name, runningAt, want } of cases) {
    it(name, () => {
      const task = aTask({
        spec: aTaskSpec({ restart: { condition: "RESTART_NONE" } }),
        status: { state: "REJECTED", reason: { kind: "node-fault" }, runningAt },
      });
      assert.equal(mayRestart(task, [task]), want);
    });
  }
});

describe("mayRestart", () => {
  const any = {};
  const onFailure = { condition: "RESTART_ON_FAILURE" as const };
  const cases = [
    { name: "any: a failure", given: { restart: any, ends: ["FAILED"] }, want: true },
    { name: "any: a success", given: { restart: any, ends: ["COMPLETE"] }, want: true },
    { name: "on-failure: a failure", given: { restart: onFailure, ends: ["FAILED"] }, want: true },
    {
      name: "on-failure: a rejection",
      given: { restart: onFailure, ends: ["REJECTED"] },
      want: true,
    },
    {
      name: "on-failure: a success",
      given: { restart: onFailure, ends: ["COMPLETE"] },
      want: false,
    },
    {
      name: "none",
      given: { restart: { condition: "RESTART_NONE" as const }, ends: ["FAILED"] },
      want: false,
    },
    {
      name: "the first of 2 attempts",
      given: { restart: { maxAttempts: 2 }, ends: ["FAILED"] },
      want: true,
    },
    {
      name: "the second of 2 attempts",
      given: { restart: { maxAttempts: 2 }, ends: ["FAILED", "FAILED"] },
      want: true,
    },
    {
      name: "2 attempts used",
      given: { restart: { maxAttempts: 2 }, ends: ["FAILED", "FAILED", "FAILED"] },
      want: false,
    },
    {
      name: "2 attempts used, one of them outside the window",
      given: {
        restart: { maxAttempts: 2, window: { seconds: 15 } },
        ends: ["FAILED", "FAILED", "FAILED"],
      },
      want: true,
    },
    {
      name: "2 attempts used within the window",
      given: {
        restart: { maxAttempts: 2, window: { seconds: 25 } },
        ends: ["FAILED", "FAILED", "FAILED"],
      },
      want: false,
    },
  ] as const;
  for (const { name, given, want } of cases) {
    it(name, () => {
      const spec = aTaskSpec({ restart: given.restart });
      // A task starts every ten seconds and fails after nine.
      const tasks = given.ends.map((state, n) => made(n * 10, state, n * 10 + 9, { spec }));
      const last = tasks[tasks.length - 1];
      assert.equal(last && mayRestart(last, tasks), want);
    });
  }

  for (const { window, runs, want } of [
    { window: 2, runs: [1, 1], want: true },
    { window: 2, runs: [1, 1, 1], want: false },
    { window: 5, runs: [1, 1, 1], want: false },
    { window: 2, runs: [1, 4, 1], want: true },
  ]) {
    it(`2 attempts, a delay of 3 s and a window of ${window} s: runs of ${runs.join(", ")} s`, () => {
      const spec = aTaskSpec({
        restart: { maxAttempts: 2, delay: { seconds: 3 }, window: { seconds: window } },
      });
      const at = (second: number) => toTimestamp(t0 + second * 1000);
      const tasks = runs.map((run, n) =>
        made(n * 10, "FAILED", 0, {
          spec,
          status: { state: "FAILED", runningAt: at(n * 10 + 3), timestamp: at(n * 10 + 3 + run) },
        }),
      );
      const last = tasks.at(-1);
      assert.equal(last && mayRestart(last, tasks), want);
    });
  }

  for (const [name, status, want] of [
    ["a task that was lost", { state: "RUNNING" }, true],
    ["a task that was stopped", { state: "SHUTDOWN" }, true],
    ["a reboot", { state: "FAILED", reason: { kind: "host-restarted" } }, true],
    ["a crash", { state: "FAILED" }, false],
  ] as const) {
    it(`${want ? "does not count" : "counts"} ${name} as an attempt`, () => {
      const spec = aTaskSpec({ restart: { maxAttempts: 1 } });
      const [other, crashed] = [aTask({ spec, status }), made(5, "FAILED", 6, { spec })];
      assert.equal(mayRestart(crashed, [other, crashed]), want);
      assert.equal(mayRestart(other, [crashed, other]), want);
    });
  }

  it("counts the restarts of a node without a leader only for jobs", () => {
    const status = { state: "FAILED" as const, localRestarts: { count: 2, atMs: [t0, t0 + 1] } };
    const results = [{}, null].map((jobIteration) =>
      [2, 3].map((maxAttempts) => {
        const task = aTask({ spec: aTaskSpec({ restart: { maxAttempts } }), status, jobIteration });
        return mayRestart(task, [task]);
      }),
    );
    assert.deepEqual(results, [
      [false, true],
      [true, true],
    ]);
  });

  it("does not count tasks of other versions", () => {
    const spec = aTaskSpec({ restart: { maxAttempts: 1 } });
    const old = [0, 1, 2].map((n) => made(n, "FAILED", n + 1, { spec, specVersion: { index: 1 } }));
    const last = made(5, "FAILED", 6, { spec, specVersion: { index: 2 } });
    assert.equal(mayRestart(last, [...old, last]), true);
  });

  it("treats `any` like `on-failure` for jobs", () => {
    const done = made(0, "COMPLETE", 1, { jobIteration: { index: 0 } });
    assert.equal(mayRestart(done, [done]), false);
  });
});

describe("promotionTimeMs", () => {
  const stopped = { desiredState: "SHUTDOWN" as const };
  const other = { ...stopped, spec: aTaskSpec({ forceUpdate: 1 }), specVersion: { index: 0 } };
  const cases = [
    {
      name: "a failed task: after the delay, counted from its end",
      before: made(0, "FAILED", 9, stopped),
      wantMs: 4_000,
    },
    { name: "a stopped task: at once", before: made(0, "SHUTDOWN", 9, stopped), wantMs: 0 },
    {
      name: "a stopping task: not before it has ended",
      before: made(0, "RUNNING", 9, stopped),
      wantMs: undefined,
    },
    {
      name: "a task on a drained node that is about to be stopped: the same",
      before: made(0, "RUNNING", 9, { desiredState: "RUNNING", nodeId: "drained" }),
      wantMs: undefined,
    },
    {
      name: "a task that the manager has rejected: when its node must have stopped it",
      before: made(0, "REJECTED", 9, {
        ...other,
        spec: aTaskSpec({ container: { stopGracePeriod: { seconds: 600 } } }),
        status: {
          state: "REJECTED",
          reason: { kind: "evicted" },
          timestamp: toTimestamp(t0 + 10_000),
        },
      }),
      wantMs: 665_000,
    },
    {
      name: "a stopping task on a node that is down: at once",
      before: made(0, "RUNNING", 9, { ...stopped, nodeId: "down" }),
      wantMs: 0,
    },
    {
      name: "a failed task on a node that is down: at once",
      before: made(0, "FAILED", 9, { ...stopped, nodeId: "down" }),
      wantMs: 0,
    },
    {
      name: "a stopping task on a removed node: at once",
      before: made(0, "RUNNING", 9, { ...stopped, nodeId: "gone" }),
      wantMs: 0,
    },
    {
      name: "a failed task of an older specification: at once",
      before: made(0, "FAILED", 9, other),
      wantMs: 0,
    },
    {
      name: "a task that was never placed: at once",
      before: made(0, "PENDING", 9, { ...stopped, nodeId: "" }),
      wantMs: 0,
    },
  ];
  const nodes = new Map([
    ["node1", aNode()],
    ["drained", aNode({ id: "drained", spec: { availability: "DRAIN" } })],
    ["down", aNode({ id: "down", status: { state: "DOWN" } })],
  ]);
  for (const { name, before, wantMs } of cases) {
    it(name, () => {
      const waiting = made(10, "PENDING", 10, { desiredState: "READY", nodeId: "" });
      const want = wantMs === undefined ? undefined : t0 + 10_000 + wantMs;
      assert.equal(promotionTimeMs(waiting, [before, waiting], nodes), want);
    });
  }
});

describe("replacementTimeMs", () => {
  const cases = [
    { name: "no previous task: at once", last: undefined, version: 1, wantMs: 0 },
    {
      name: "rejected before it ran: after the delay",
      last: made(0, "REJECTED", 9, { specVersion: { index: 1 } }),
      version: 1,
      wantMs: t0 + 14_000,
    },
    {
      name: "rejected, but the service has changed since: at once",
      last: made(0, "REJECTED", 9, { specVersion: { index: 1 } }),
      version: 2,
      wantMs: 0,
    },
    {
      name: "failed: at once, as the new task prepares during the delay",
      last: made(0, "FAILED", 9, { specVersion: { index: 1 } }),
      version: 1,
      wantMs: 0,
    },
  ];
  for (const { name, last, version, wantMs } of cases) {
    it(name, () => assert.equal(replacementTimeMs(last ? [last] : [], version), wantMs));
  }
});
