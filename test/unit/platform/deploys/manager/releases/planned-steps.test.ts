import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { requestedPathsOf } from "../../../../../../src/model/handover/storages.ts";
import { contentOf } from "../../../../../../src/platform/deploys/manager/releases/content.ts";
import {
  otherServices,
  serviceSteps,
} from "../../../../../../src/platform/deploys/manager/releases/plan-steps.ts";
import { aService, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import {
  aHost,
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../../support/tables.ts";
import { aRelease, aRequest, aStep, deployed } from "./shop-releases.ts";

const task = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
const jobIteration = { index: 1 };
const once = { totalCompletions: 1, maxConcurrent: 1 };
const retried: ServiceSpecInput = { task: aTaskSpec({ restart: { maxAttempts: 3 } }) };
const job = aNamedService(
  "shop_job",
  { task, replicatedJob: once },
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

table(
  "the step of a changed job",
  ([state, change]: [TaskState, ServiceSpecInput]) => {
    const ran = { serviceId: job.id, spec: task, slot: 0, jobIteration, status: { state } };
    const wanted = aNamedService(job.id, { task, replicatedJob: once, ...change });
    const request = aRequest({ services: [aStep(wanted)] });
    const tasks = [aTask({ ...ran, desiredState: "SHUTDOWN" })];
    const view = stateWith({ node: [aHost(1)], service: [job], task: tasks });
    return serviceSteps(view, request, contentOf(request, []), aRelease(1))[0]?.action;
  },
  {
    "repeats no work for a setting that no container shows": [["COMPLETE", retried], "STEP_RECORD"],
    "repeats a run that has failed": [["FAILED", retried], "STEP_UPDATE"],
    "runs another image": [
      ["COMPLETE", { task: { container: { image: "web:2" } } }],
      "STEP_UPDATE",
    ],
    "begins a new run for other replicas": [
      ["COMPLETE", { replicatedJob: { ...once, totalCompletions: 0 } }],
      "STEP_UPDATE",
    ],
  },
);

const on = (name: string) => aTaskSpec({ placement: { constraints: [`node.hostname==${name}`] } });

table(
  "a job that goes back",
  ([present, earlier]: [ServiceSpecInput, ServiceSpecInput]) => {
    const [service, { spec }] = [aNamedService(job.id, present), aNamedService(job.id, earlier)];
    return serviceSteps(
      stateWith({ node: [aHost(1)], service: [service] }),
      aRequest({ isRollback: true }),
      partOf({ services: [{ name: job.id, spec, dependsOn: [] }], completed: [] }),
      partOf({ files: [] }),
    )[0];
  },
  {
    "does not run a further replica": [
      [
        { task, replicatedJob: once },
        { ...retried, replicatedJob: { totalCompletions: 2 } },
      ],
      having({
        action: "STEP_RECORD",
        spec: { replicatedJob: { totalCompletions: 2 }, task: { restart: { maxAttempts: 3 } } },
      }),
    ],
    "does not run on other nodes if it is global": [
      [
        { task: on("h1"), globalJob: {} },
        { task: on("h2"), globalJob: {} },
      ],
      having({ action: "STEP_RECORD" }),
    ],
  },
);

const script = aNamedService("shop_script", { task });
const db = aNamedService("shop_db", { task: aTaskSpecMounting("data") });
const stopped = { ...script, stopped: true };
const scaled = { task, replicated: { replicas: 2 } };

table(
  "the step of a service that exists",
  ([service, state, spec]: [Service, (TaskState | undefined)?, ServiceSpecInput?]) => {
    const desiredState = state === "RUNNING" ? state : "SHUTDOWN";
    const tasks = state
      ? [aTask({ serviceId: service.id, spec: task, desiredState, status: { state } })]
      : [];
    const request = aRequest({
      services: [aStep(spec ? aNamedService(service.id, spec) : service)],
    });
    return serviceSteps(
      stateWith({ node: [aHost(1)], service: [service], task: tasks }),
      request,
      contentOf(request, []),
      aRelease(1),
    )[0];
  },
  {
    "notes nothing about one that runs unchanged": [
      [script, "RUNNING"],
      having({
        action: "STEP_KEEP",
        before: null,
        keepsTasks: undefined,
        wasBarred: undefined,
        hadCompleted: undefined,
      }),
    ],
    "ignores earlier restarts": [
      [aNamedService(script.id, { task: { ...task, forceUpdate: 2 } }), undefined, { task }],
      having({ action: "STEP_KEEP" }),
    ],
    "keeps the tasks when it scales": [
      [script, "RUNNING", scaled],
      having({ action: "STEP_UPDATE", keepsTasks: true, before: { replicated: { replicas: 1 } } }),
    ],
    "keeps none if there are none": [
      [script, undefined, scaled],
      having({ keepsTasks: undefined }),
    ],
    "keeps none with another image": [
      [script, "RUNNING", { task: { container: { image: "web:2" } } }],
      having({ keepsTasks: undefined }),
    ],
    "retries one that was given up": [[script, "FAILED"], having({ action: "STEP_RETRY" })],
    "retries one that has yielded its data": [
      [aService({ ...db, handover: { yielded: requestedPathsOf(db.spec) } })],
      having({ action: "STEP_RETRY", wasBarred: true }),
    ],
    "starts a stopped one": [[stopped], having({ action: "STEP_RETRY" })],
    "repeats no work from before the stop": [
      [stopped, "COMPLETE"],
      having({ action: "STEP_RECORD", hadCompleted: true }),
    ],
    "refuses another mode": [
      [script, "RUNNING", { global: {} }],
      refused(/cannot change its mode/),
    ],
    "refuses a missing secret": [
      [script, "RUNNING", { task: { container: { secrets: [{ secretName: "key" }] } } }],
      refused(/needs the secret key/),
    ],
  },
);

const good = (number: number, ...steps: ReleaseStepInput[]) =>
  aRelease(number, { ...deployed, steps });
const bad = (step: ReleaseStepInput) =>
  aRelease(1, { state: "RELEASE_FAILED", steps: [aStep(db, step)] });
const [goes, stays] = [
  having({ removals: [{ name: db.id }], strays: [] }),
  { removals: [], strays: [db.id] },
];

table(
  "a service that a release lacks",
  ([prune, releases, given]: [string, Release[], ServiceInput?]) =>
    otherServices(
      stateWith({ service: [{ ...db, ...given }] }),
      aRequest({ prune }),
      partOf({ services: [] }),
      releases,
    ),
  {
    "stays without pruning": [["", [good(1, aStep(db))]], stays],
    "goes if the present release has it": [["released", [good(1, aStep(db))]], goes],
    "stays if only an earlier one had it": [["released", [good(2), good(1, aStep(db))]], stays],
    "stays if it was created after its removal": [
      ["released", [good(1, aStep(db, { action: "STEP_REMOVE", spec: null }))]],
      stays,
    ],
    "goes if a failed release has left it": [["released", [bad({})]], goes],
    "stays if that has only updated it": [["released", [bad({ action: "STEP_UPDATE" })]], stays],
    "stays if that has created a namesake": [["released", [bad({ serviceId: "gone" })]], stays],
    "is not removed twice": [["all", [], { pendingDelete: true }], { removals: [], strays: [] }],
  },
);
