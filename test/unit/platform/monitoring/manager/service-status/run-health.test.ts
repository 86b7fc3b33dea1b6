import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { evaluateService } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

const jobSince = (seconds: number, labels = {}, status = {}) =>
  aService({
    spec: aServiceSpec({
      replicatedJob: { totalCompletions: 1, maxConcurrent: 1 },
      annotations: { name: "web", labels: { "skep.schedule": "@hourly", ...labels } },
    }),
    jobStatus: { lastExecution: ago(seconds), ...status },
  });
const standingOf = (service: Service, given: State) =>
  evaluateService(stateWith({ node: [aNode()], service: [service], ...given }), service, nowMs);
const fine = having({
  state: "running",
  fault: undefined,
  serves: true,
  stalledSinceMs: Number.POSITIVE_INFINITY,
});

table(
  "the run of an hourly job",
  ([job, state = "RUNNING", err]: [Service, TaskState?, string?]) =>
    standingOf(job, {
      task: [task(state, 9, err, { slot: 0, jobIteration: {}, desiredState: "COMPLETE" })],
    }),
  {
    "may overlap the next one's time": [[jobSince(3_600)], fine],
    "is overdue after two": [
      [jobSince(7_200)],
      having({ fault: { kind: "job-overdue", sinceMs: nowMs - 7_200_000 } }),
    ],
    "is not if the next replaces it": [
      [jobSince(7_200, { "skep.schedule.overlap": "replace" })],
      fine,
    ],
    "is not within its time limit": [[jobSince(7_200, { "skep.job-timeout": "3h" })], fine],
    "does not hide an earlier failure": [
      [jobSince(9, {}, { failedRun: {} })],
      having({ fault: { kind: "job-failed-before" } }),
    ],
    "does no work while it starts": [
      [jobSince(9), "STARTING"],
      having({ state: "starting", serves: false }),
    ],
    "names its obstacle rather than its delay": [
      [jobSince(7_200), "PENDING", "no suitable node"],
      having({ fault: { kind: "job-waits" } }),
    ],
    completes: [
      [jobSince(7_200), "COMPLETE"],
      having({ state: "completed", completed: 1, fault: undefined }),
    ],
  },
);

table(
  "the fault of an update",
  (given: ServiceInput) => standingOf(aService(given), { task: [aTask()] }).updateFault?.kind,
  {
    "is none without an update": [{}, undefined],
    "is an automatic rollback under way": [
      { updateStatus: { state: "ROLLBACK_STARTED" } },
      "rolling-back",
    ],
    "is one that has completed": [{ updateStatus: { state: "ROLLBACK_COMPLETED" } }, "rolled-back"],
    "is no rollback on request": [
      { updateStatus: { state: "ROLLBACK_COMPLETED" }, previousSpec: aServiceSpec() },
      undefined,
    ],
  },
);

const migration = aNamedService("shop_migrate");

table(
  "whether a migration with its former spec counts as stopped",
  (given: TaskInput) =>
    standingOf(migration, {
      task: [
        task("FAILED", 9, "", {
          id: "blamed",
          serviceId: migration.id,
          spec: { container: { image: "web:2" } },
          ...given,
        }),
      ],
      release: [{ id: "shop/1", stack: "shop", number: 1, failure: { taskId: "blamed" } }],
    }).state === "stopped",
  {
    "after it has failed a release": [{}, true],
    "if another task has failed that": [{ id: "other" }, false],
    "while its task runs": [{ status: { state: "RUNNING" } }, false],
    "after a later update": [{ specVersion: { index: 0 } }, false],
  },
);
