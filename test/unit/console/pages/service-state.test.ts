import assert from "node:assert/strict";
import { taskRows } from "../../../../src/console/pages/service/task-rows.ts";
import { emptyCluster } from "../../../../src/console/pages/state/cluster.ts";
import { serviceHealth } from "../../../../src/console/pages/state/health.ts";
import {
  wireNode,
  wireService,
  wireStanding,
  wireTask,
} from "../../../support/console/wire-objects.ts";

describe("the state of a service in the console", () => {
  for (const { State, Problem, tone } of [
    { State: "running", Problem: "", tone: "good" },
    { State: "starting", Problem: "", tone: "busy" },
    { State: "degraded", Problem: "1 of 2 tasks run", tone: "busy" },
    { State: "scheduled", Problem: "", tone: "idle" },
    { State: "completed", Problem: "", tone: "idle" },
    { State: "failed", Problem: "exit 3", tone: "bad" },
  ]) {
    it(`is ${tone} if the leader says "${State}"`, () => {
      const Standing = { ...wireStanding(0, 1), State, Problem };
      assert.deepEqual(serviceHealth({ ...wireService(), Standing }), { tone, text: State });
    });
  }

  for (const [State, want] of [
    ["rollback_completed", true],
    ["paused", false],
  ] as const) {
    it(`${want ? "counts" : "does not count"} a failed update's task as an earlier one if the update is ${State}`, () => {
      const ServiceStatus = { RunningTasks: 1, DesiredTasks: 1, CompletedTasks: 0 };
      const tasks = [wireTask(1, "running"), wireTask(2, "failed", "shutdown")];
      const rows = taskRows(
        { ...wireService(), ServiceStatus, UpdateStatus: { State } },
        {
          ...emptyCluster,
          nodes: new Map([["up", wireNode("up")]]),
          tasks: new Map(tasks.map((task) => [task.ID, task])),
        },
      );
      assert.deepEqual(
        rows.map(({ task, isEarlier }) => [task.Status.State, isEarlier]),
        [
          ["failed", want],
          ["running", false],
        ],
      );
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
