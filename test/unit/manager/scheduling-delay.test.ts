import type { Task } from "../../../src/gen/skep/Task.ts";
import { meterTasks } from "../../../src/manager/task-meter.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { createBareStore } from "../../support/fakes/memory-proposer.ts";
import { partOf, table } from "../../support/tables.ts";

table(
  "the scheduling delay",
  (states: Task["desiredState"][]) => {
    const { store, seed, force, clock } = createBareStore();
    const seconds: number[] = [];
    meterTasks({
      store,
      clock,
      isLeader: () => true,
      meter: partOf({ observe: (_: string, value: number) => void seconds.push(value) }),
    });
    for (const state of states) {
      const [stored, task] = [store.view().get("task", "task1"), aTask({ status: { state } })];
      if (stored) force((tx) => tx.update("task", { ...stored, status: task.status }));
      else seed("task", task);
      clock.advance(1000);
    }
    return seconds;
  },
  {
    "lasts from the creation until the task runs": [["NEW", "STARTING", "RUNNING"], [2]],
    "is measured once": [["NEW", "RUNNING", "RUNNING"], [1]],
    "is not measured for a task that never runs": [["NEW", "FAILED"], []],
    "is not measured for one that is first seen running": [["RUNNING"], []],
  },
);
