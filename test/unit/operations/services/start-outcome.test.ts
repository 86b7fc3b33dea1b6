import { startOutcome } from "../../../../src/operations/services/start-outcome.ts";
import { table } from "../../../support/tables.ts";

const status = { State: "running", Completed: 0, Wanted: 1, GivenUpTaskID: "" };
const migration = { status, isUp: true, isAwaited: true, hasNewTask: true };
const givenUp = { ...migration, status: { ...status, GivenUpTaskID: "t" } };

table("a start", startOutcome, {
  "waits for a migration that runs": [migration, "waiting"],
  "goes on when it has completed": [{ ...migration, status: { ...status, Completed: 1 } }, "done"],
  "fails with it": [givenUp, "failed"],
  "passes one that failed before the stop": [{ ...givenUp, hasNewTask: false }, "done"],
  "passes one that was undone": [{ ...migration, status: { ...status, State: "stopped" } }, "done"],
  "waits for no other job": [{ ...migration, isAwaited: false }, "done"],
  "fails for a server without restarts left": [
    { ...givenUp, isAwaited: false, isUp: false },
    "failed",
  ],
});
