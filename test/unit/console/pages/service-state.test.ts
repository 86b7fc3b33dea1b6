import assert from "node:assert/strict";
import type { TaskStateJson } from "../../../../src/api/wire/task.ts";
import { taskRows } from "../../../../src/console/pages/service/task-rows.ts";
import { emptyCluster } from "../../../../src/console/pages/state/cluster.ts";
import { serviceHealth } from "../../../../src/console/pages/state/health.ts";
import { wireNode, wireService, wireTask } from "../../../support/console/wire-objects.ts";

describe("the state of a service in the console", () => {
  const job = { ...wireService(), JobStatus: { JobIteration: { Index: 2 } } };
  const task = (order: number, state: TaskStateJson, Slot = 0, Index = 2) =>
    wireTask(order, state, "complete", { Slot, JobIteration: { Index } });
  for (const { name, given, want } of [
    { name: "has never run", given: [], want: "idle" },
    { name: "pulls its image", given: [task(1, "preparing")], want: "starting" },
    {
      name: "has failed in one slot",
      given: [task(1, "failed"), task(2, "complete", 1)],
      want: "failed",
    },
    {
      name: "needed a second attempt",
      given: [task(2, "complete"), task(1, "failed")],
      want: "idle",
    },
    { name: "failed in an earlier run", given: [task(1, "failed", 0, 1)], want: "idle" },
  ]) {
    it(`is "${want}" for a job that ${name}`, () => {
      assert.equal(serviceHealth(job, new Map(given.map((each) => [each.ID, each]))).text, want);
    });
  }

  it("counts a replaced task on a node that is down as an earlier one", () => {
    const rows = taskRows(wireService(), {
      ...emptyCluster,
      nodes: new Map([
        ["up", wireNode("up")],
        ["down", wireNode("down", "down")],
      ]),
      tasks: new Map([
        ["t1", wireTask(1, "running", "shutdown", { NodeID: "down" })],
        ["t2", wireTask(2, "running")],
      ]),
    });
    assert.deepEqual(
      rows.map(({ isLost, isEarlier }) => [isLost, isEarlier]),
      [
        [false, false],
        [true, true],
      ],
    );
  });
});
