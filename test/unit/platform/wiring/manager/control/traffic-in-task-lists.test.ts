import assert from "node:assert/strict";
import type { ListFilters } from "../../../../../../src/gen/skep/ListFilters.ts";
import type { UpdateStatusInput } from "../../../../../../src/gen/skep/UpdateStatus.ts";
import { matchesTask } from "../../../../../../src/manager/control/filters.ts";
import { withTaskNotes } from "../../../../../../src/platform/wiring/manager/control/task-notes.ts";
import { aService, aTask } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const unfiltered = {
  ids: [],
  idPrefixes: [],
  names: [],
  namePrefixes: [],
  labels: [],
  serviceIds: [],
  nodeIds: [],
  desiredStates: [],
};

table(
  "a list without watched tasks",
  (updateStatus: UpdateStatusInput) =>
    matchesTask(
      partOf<ListFilters>({ ...unfiltered, withoutWatched: true }),
      aTask(),
      stateWith({ service: [aService({ updateStatus })] }),
    ),
  {
    "omits the task that an update watches": [
      { state: "UPDATING", traffic: { watchedTaskId: "task1" } },
      false,
    ],
    "has the others": [{ state: "UPDATING", traffic: { watchedTaskId: "task2" } }, true],
    "has all once the update is paused": [
      { state: "UPDATE_PAUSED", traffic: { watchedTaskId: "task1" } },
      true,
    ],
  },
);

describe("a task that has failed by its answers", () => {
  it("shows the reason, unless its node has reported an error", async () => {
    const trafficFailure = { reason: "status 500" };
    const given = [{}, { err: "exit 1" }, null].map((status) => aTask({ status, trafficFailure }));
    const { store, clock } = createMemoryStore();
    const methods = withTaskNotes(
      partOf({ listTasks: async () => ({ tasks: given }) }),
      partOf({ store, clock }),
    );
    const { tasks } = await methods.listTasks(partOf({}));
    assert.deepEqual(
      tasks.map(({ status }) => status?.err),
      ["status 500", "exit 1", undefined],
    );
  });
});
