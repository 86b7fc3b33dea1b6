import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import type { TaskStatusInput } from "../../../../src/gen/skep/TaskStatus.ts";
import {
  failedRunOf,
  withJobFailure,
} from "../../../../src/manager/orchestrator/modes/job-failure.ts";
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

const failed = { desiredState: "SHUTDOWN", status: { state: "FAILED", err: "exit 3" } } as const;
const attempt = (given: TaskInput) =>
  aTask({ spec, slot: 0, jobIteration, desiredState: "COMPLETE", ...given });

table(
  "the last run of a scheduled job",
  ({ task, isChanged }: { task: TaskInput; isChanged?: true }) =>
    failedRunOf(
      aService({ ...job, jobStatus: { jobIteration, ...(isChanged && { startedAs: {} }) } }),
      stateWith({ node: [aNode()], task: [attempt(task)] }),
    )?.cause,
  {
    "has failed with its task": [{ task: failed }, "exit 3"],
    "does not count once the job was changed": [{ task: failed, isChanged: true }, undefined],
    "has failed if it still runs": [{ task: {} }, /had not ended/],
    "has not failed if it has completed": [{ task: { status: { state: "COMPLETE" } } }, undefined],
  },
);
