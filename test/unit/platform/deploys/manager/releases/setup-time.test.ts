import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import {
  startupTimesOf,
  staysForSetup,
} from "../../../../../../src/platform/deploys/manager/releases/first-start.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";
import { nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, deployed, firstStep } from "./shop-releases.ts";

const spec = aTaskSpecMounting("data");
const [web, db] = [aNamedService("web"), aNamedService("db", { task: spec })];
const job = aNamedService("db", {
  task: spec,
  replicatedJob: { totalCompletions: 1 },
  annotations: { labels: { "skep.schedule": "@daily" } },
});
const being = (state: TaskState) => ({ task: [task(state, 10, "", { serviceId: "db", spec })] });
const viewOf = (given: State) =>
  stateWith({ node: [aNode()], service: [web, db], ...being("RUNNING"), ...given });
const later = { release: [aRelease(1, deployed)] };
type Given = [State, ReleaseStepInput?];

table(
  "the patience with a new service whose tasks exit",
  ([given, other]: Given) => {
    const release = aRelease(2, { steps: [aStep(web), aStep(db, other)] });
    return startupTimesOf(viewOf(given), release, nowMs).crashGraceUntilMs(firstStep(release));
  },
  {
    "ends two minutes after the database began to run": [[{}], nowMs + 110_000],
    "lasts for the timeout while the database starts": [[being("STARTING")], nowMs + 600_000],
    "is none if the database has crashed": [[being("FAILED")], 0],
    "is none for the sake of a job": [[{}, { spec: job.spec }], 0],
    "also holds for a new database in a later deploy": [[later], nowMs + 110_000],
    "is none for an updated database": [[later, { action: "STEP_UPDATE" }], 0],
    "is none for a later service without data": [[later, { spec: web.spec }], 0],
  },
);

table(
  "after a failed deploy, a new database",
  ([given, other]: Given) => {
    const release = aRelease(2, { steps: [aStep(db), aStep(web, other)] });
    return staysForSetup(viewOf(given), release, firstStep(release));
  },
  {
    "stays while it runs": [[{}], true],
    "goes if the stack was deployed before": [[later], false],
    "goes if another service returns to its spec": [[{}, { before: web.spec }], false],
    "goes if its task has no node": [[being("PENDING")], false],
    "goes if its task was stopped": [[being("SHUTDOWN")], false],
    "goes if it has crashed": [[being("FAILED")], false],
    "may have been removed": [[{ service: [] }], false],
  },
);

table(
  "the time at which all services of a release were ready",
  ([given, step]: Given) =>
    startupTimesOf(viewOf(given), aRelease(1, { steps: [aStep(db, step)] }), nowMs).allUpAtMs(),
  {
    "is the start of the last task": [[{}], nowMs - 10_000],
    "moves on while a task starts": [[being("STARTING")], nowMs],
    "moves on until a step begins": [[{}, { begunAt: null }], nowMs],
    "ignores an unchanged service": [[{}, { action: "STEP_KEEP" }], 0],
    "ignores a scheduled job": [[{}, { spec: job.spec }], 0],
    "ignores a service that was broken before": [[{}, { damage: { broken: 1 } }], 0],
  },
);
