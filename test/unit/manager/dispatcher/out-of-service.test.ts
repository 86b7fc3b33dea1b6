import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { goesOutOfService } from "../../../../src/manager/dispatcher/stop-holds.ts";
import { aTask } from "../../../support/fakes/builders.ts";
import { table } from "../../../support/tables.ts";

const networks = [{ networkId: "network1", addresses: ["10.0.1.2/24"] }];
const stopping = { desiredState: "SHUTDOWN" } as const;

table(
  "a task",
  ([before, after]: [TaskInput, TaskInput]) =>
    goesOutOfService({
      table: "task",
      kind: "update",
      previous: aTask({ networks, ...before }),
      object: aTask({ networks, ...after }),
    })?.id,
  {
    "goes out of service when it must stop": [[{}, stopping], "task1"],
    "does so only once": [[stopping, stopping], undefined],
    "does not while it serves": [[{}, {}], undefined],
    "does not if it has ended": [[{}, { status: { state: "FAILED" } }], undefined],
    "does not if it has never served": [[{ status: { state: "STARTING" } }, stopping], undefined],
    "does not without a network": [[{ networks: [] }, { ...stopping, networks: [] }], undefined],
  },
);
