import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { serviceSteps } from "../../../../src/platform/manager/releases/plan-steps.ts";
import { aTask, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aHost, aNamedService, stateWith } from "../../../support/fakes/states.ts";
import { partOf, table } from "../../../support/tables.ts";

const task = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
const jobIteration = { index: 1 };
const job = aNamedService(
  "shop_job",
  { task, replicatedJob: { totalCompletions: 1, maxConcurrent: 1 } },
  { jobStatus: { jobIteration } },
);

table(
  "the step of an unchanged job",
  ({
    state,
    isKept,
    isRollback = false,
  }: {
    state?: TaskState;
    isKept?: true;
    isRollback?: boolean;
  }) =>
    serviceSteps(
      stateWith(
        state && {
          node: [aHost(1)],
          service: [job],
          task: [
            aTask({
              serviceId: job.id,
              spec: task,
              slot: 0,
              jobIteration,
              desiredState: "SHUTDOWN",
              status: { state },
            }),
          ],
        },
      ),
      partOf({
        stack: "shop",
        isRollback,
        untouchedServices: [],
        keptServices: isKept ? [job.id] : [],
      }),
      partOf({ services: [{ name: job.id, spec: job.spec, dependsOn: [] }], completed: [] }),
      partOf({ files: [] }),
    )[0]?.action,
  {
    "keeps one that has completed": [{ state: "COMPLETE" }, "STEP_KEEP"],
    "repeats one that has failed": [{ state: "FAILED" }, "STEP_RETRY"],
    "does not repeat it in a rollback": [{ state: "FAILED", isRollback: true }, "STEP_KEEP"],
    "does not repeat it if it shall be kept": [{ state: "FAILED", isKept: true }, "STEP_KEEP"],
    "creates a missing one, even if it shall be kept": [{ isKept: true }, "STEP_CREATE"],
    "is left out of a rollback if the job is gone": [{ isRollback: true }, undefined],
  },
);
