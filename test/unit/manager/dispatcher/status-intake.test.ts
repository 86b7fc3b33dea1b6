import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { TaskStatus, TaskStatusInput } from "../../../../src/gen/skep/TaskStatus.ts";
import { nextStatus, StatusIntake } from "../../../../src/manager/dispatcher/status-intake.ts";
import { evictedMessage } from "../../../../src/model/may-still-run.ts";
import { aTask } from "../../../support/fakes/builders.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const status = (given: TaskStatusInput): TaskStatus =>
  aTask({ status: given }).status as TaskStatus;
const by = { managerId: "manager1", nowMs: 5_000 };

describe("the status that a node reports for a task", () => {
  const cases: {
    name: string;
    before: TaskStatusInput;
    node?: string;
    said: TaskStatusInput;
    want: string | undefined;
  }[] = [
    {
      name: "moves a task forward",
      before: { state: "STARTING" },
      said: { state: "RUNNING" },
      want: "RUNNING",
    },
    {
      name: "may skip states",
      before: { state: "ASSIGNED" },
      said: { state: "FAILED" },
      want: "FAILED",
    },
    {
      name: "cannot move a task backward",
      before: { state: "RUNNING" },
      said: { state: "STARTING" },
      want: undefined,
    },
    {
      name: "cannot change a final state",
      before: { state: "FAILED" },
      said: { state: "ORPHANED" },
      want: undefined,
    },
    {
      name: "is ignored for a task of another node",
      before: { state: "STARTING" },
      node: "node2",
      said: { state: "RUNNING" },
      want: undefined,
    },
    {
      name: "is ignored if nothing changed",
      before: { state: "RUNNING", message: "started", runningAt: {} },
      said: { state: "RUNNING", message: "started", timestamp: { seconds: 9 } },
      want: undefined,
    },
    {
      name: "is accepted for the same state with more details",
      before: { state: "RUNNING" },
      said: { state: "RUNNING", err: "unhealthy" },
      want: "RUNNING",
    },
    {
      name: "is ignored if it is REMOVE, which only a manager sets",
      before: { state: "RUNNING" },
      said: { state: "REMOVE" },
      want: undefined,
    },
  ];
  for (const { name, before, node = "node1", said, want } of cases) {
    it(name, () => {
      assert.equal(nextStatus(aTask({ status: before }), node, status(said), by)?.state, want);
    });
  }

  it("is added once when the manager had rejected the task", () => {
    const rejected = status({
      state: "REJECTED",
      message: evictedMessage,
      err: evictedMessage,
      reason: { kind: "evicted" },
    });
    const saidOf = (before: TaskStatus, said: TaskStatusInput) =>
      nextStatus(aTask({ status: before }), "node1", status(said), by);
    assert.equal(saidOf(rejected, { state: "RUNNING", message: "started" }), undefined);
    const container = { containerId: "c1", exitCode: 143 };
    const ended = saidOf(rejected, { state: "SHUTDOWN", message: "stopped", container });
    assert.deepEqual(
      [ended?.state, ended?.message, ended?.err, ended?.container?.exitCode],
      ["REJECTED", "stopped", evictedMessage, 143],
    );
    assert.equal(saidOf(must(ended, "it"), { state: "SHUTDOWN", message: "again" }), undefined);
  });

  it("preserves when the task first ran", () => {
    const first = nextStatus(
      aTask({ status: { state: "STARTING" } }),
      "node1",
      status({ state: "RUNNING" }),
      by,
    );
    assert.deepEqual(first?.runningAt, { seconds: 5, nanos: 0 });
    const later = nextStatus(
      aTask({ status: { state: "RUNNING", runningAt: { seconds: 3 } } }),
      "node1",
      status({ state: "FAILED" }),
      by,
    );
    assert.equal(later?.runningAt?.seconds, 3);
    assert.deepEqual([later?.appliedBy, later?.appliedAt?.seconds], ["manager1", 5]);
  });

  it("notes a run that had ended before it was reported, by the manager's clock", () => {
    const starting = aTask({ status: { state: "STARTING" } });
    const ranAt = (said: TaskStatusInput) =>
      nextStatus(starting, "node1", status(said), by)?.runningAt?.seconds;
    assert.equal(ranAt({ state: "COMPLETE", runningAt: { seconds: 900 } }), 5);
    assert.equal(ranAt({ state: "FAILED" }), undefined);
  });

  it("is written together with many others", async () => {
    const { store, seed, clock, proposer } = createMemoryStore();
    seed(
      "task",
      aTask({ status: { state: "STARTING" } }),
      aTask({ id: "task2", status: { state: "STARTING" } }),
    );
    const intake = new StatusIntake({ store, nodeId: "manager1", clock, log: silentLogger });
    const answered: string[] = [];
    const take = (taskId: string) =>
      intake
        .submit("node1", [{ taskId, status: status({ state: "RUNNING" }) }])
        .then(() => answered.push(taskId));
    const all = [take("task1"), take("task2"), take("gone")];
    await settle();
    assert.deepEqual(answered, []);
    await clock.run(20);
    await Promise.all(all);
    assert.equal(proposer.proposals, 1);
    assert.equal(store.view().get("task", "task2")?.status?.state, "RUNNING");
    await intake.stop();
    await assert.rejects(take("task1"), /no longer the leader/);
  });
});
