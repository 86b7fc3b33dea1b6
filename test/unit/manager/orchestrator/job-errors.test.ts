import type { TaskStatusInput } from "../../../../src/gen/skep/TaskStatus.ts";
import { withJobFailure } from "../../../../src/manager/orchestrator/modes/job-failure.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";

const spec = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
const jobIteration = { index: 1 };
const job = aService({
  spec: aServiceSpec({ task: spec, replicatedJob: { totalCompletions: 1, maxConcurrent: 1 } }),
  jobStatus: { jobIteration },
});

table(
  "a job that has failed for good",
  (status: TaskStatusInput) =>
    withJobFailure(
      job,
      stateWith({
        node: [aNode()],
        task: [aTask({ spec, slot: 0, jobIteration, desiredState: "SHUTDOWN", status })],
      }),
    ).updateStatus?.message,
  {
    "shows its task's error": [
      { state: "FAILED", err: "exit 3" },
      /no further attempt: task task1: exit 3$/,
    ],
    "blames its node otherwise": [{ state: "FAILED" }, /node was lost or drained$/],
  },
);
