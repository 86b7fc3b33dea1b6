import type { RestartPolicyInput } from "../../../../../../src/gen/skep/RestartPolicy.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import type { TaskStatusInput } from "../../../../../../src/gen/skep/TaskStatus.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { Slot } from "../../../../../../src/manager/orchestrator/slots.ts";
import { isBroken } from "../../../../../../src/platform/monitoring/manager/service-status/broken-slot.ts";
import { evaluateService } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import {
  crashOf,
  evaluateSlot,
} from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-slot.ts";
import {
  serviceStalledSinceMs,
  slotStalledSinceMs,
} from "../../../../../../src/platform/monitoring/manager/service-status/stalled-since.ts";
import {
  aCluster,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import {
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

const viewOf = (service: Service, tasks: Task[], given: State = {}) =>
  stateWithData({ service: [service], task: tasks, volume: [], ...given });
const serviceWith = (spec: ServiceSpecInput, given: ServiceInput = {}) =>
  aService({ spec: aServiceSpec(spec), ...given });
const at = (
  state: TaskState,
  seconds: number,
  status: TaskStatusInput = {},
  given: TaskInput = {},
) => task(state, seconds, "", { meta: { createdAt: ago(seconds) }, status, ...given });
const slotOf = (tasks: Task[]) =>
  partOf<Slot>({
    tasks,
    lost: [],
    dirty: [],
    clean: tasks.filter(({ desiredState }) => desiredState !== "SHUTDOWN"),
  });
const web = aService({ meta: {} });
const resting = {
  spec: aTaskSpec({ restart: { condition: "RESTART_ANY", delay: { seconds: 3_600 } } }),
};

table(
  "whether a slot with a starting task is broken",
  (tasks: Task[]) =>
    isBroken(
      viewOf(web, []),
      web,
      slotOf([...tasks, at("STARTING", 0, {}, resting)].map((one) => ({ ...one, ...resting }))),
      nowMs,
    ),
  {
    "after two quick failures": [[at("FAILED", 9), at("FAILED", 5)], true],
    "after a success and a failure": [[at("COMPLETE", 9), at("FAILED", 5)], false],
    "after a failure and a success": [[at("FAILED", 9), at("COMPLETE", 5)], false],
    "if one of them has run for long": [
      [at("FAILED", 9, { runningAt: ago(400) }), at("FAILED", 5)],
      false,
    ],
    "if they were long ago": [[at("FAILED", 409), at("FAILED", 405)], false],
  },
);

const waiting = (kind: string, err = "it waits") => ({ reason: { kind }, err });
const failures = (length: number) => Array.from({ length }, (_, n) => at("FAILED", 50 - n));

table(
  "the verdict on a slot",
  (tasks: Task[]) => ({
    ...evaluateSlot(viewOf(web, []), web, slotOf(tasks), nowMs),
    isLooping: crashOf(slotOf(tasks), nowMs) !== undefined,
  }),
  {
    "is a crash loop after three failures": [
      [...failures(3), at("STARTING", 0, waiting("health-check", ""))],
      having({ isLooping: true, cause: { kind: "failure" } }),
    ],
    "is none while the health check gives more time": [
      [...failures(3), at("STARTING", 0, waiting("health-check"))],
      having({ isLooping: false, cause: { kind: "blocked" } }),
    ],
    "allows a short transfer": [
      [at("PENDING", 300, waiting("volume-transfer"))],
      having({ state: "starting" }),
    ],
    "reports a long transfer": [
      [at("PENDING", 301, waiting("volume-transfer"))],
      having({ state: "volume" }),
    ],
    "allows the rest between runs": [
      [at("COMPLETE", 900, {}, resting), at("READY", 899, {}, { desiredState: "READY" })],
      having({ state: "completed" }),
    ],
    "reports a rest that does not end": [
      [at("COMPLETE", 9_000, {}, resting), at("READY", 8_999, {}, { desiredState: "READY" })],
      having({ cause: { kind: "stuck" } }),
    ],
  },
);

table(
  "whether restarts still count as progress",
  ([count, restart]: [number, RestartPolicyInput]) => {
    const service = serviceWith({ task: { restart } });
    return serviceStalledSinceMs(viewOf(service, []), service, [slotOf(failures(count))], 0) > 0;
  },
  {
    "after two failures": [[2, {}], true],
    "after three": [[3, {}], false],
    "after nine with a limit of attempts": [[9, { maxAttempts: 50 }], true],
    "after ten with such a limit": [[10, { maxAttempts: 50 }], false],
    "after three if the limit has a window": [
      [3, { maxAttempts: 50, window: { seconds: 9 } }],
      false,
    ],
  },
);

const spec = aTaskSpecMounting("data");
const never = Number.POSITIVE_INFINITY;

table(
  "the last progress of a task that waits for its volume",
  ([volume, status = waiting("volume-transfer")]: [VolumeInput, TaskStatusInput?]) => {
    const db = serviceWith({ task: spec });
    return (
      slotStalledSinceMs(
        viewOf(db, [], {
          volume: [aVolume({ users: [{ service: "web", slot: 1, isCurrent: true }], ...volume })],
        }),
        db,
        slotOf([at("PENDING", 60, status, { spec })]),
      ) - nowMs
    );
  },
  {
    "goes on during a transfer": [[{ transfer: {} }], never],
    "is its own after three failed ones": [[{ transfer: {}, failure: { count: 3 } }], -60_000],
    "goes on if a user asks for another": [
      [{ transfer: { isRequested: true }, failure: { count: 3 } }],
      never,
    ],
    "is the last failure between attempts": [[{ failure: { count: 1, at: ago(9) } }], -9_000],
    "is the choice of a new home": [[{ home: { nodeId: "node1", isNew: true } }], 0],
    "goes on until the scheduler sees that it is free": [[{}, {}], never],
  },
);

const nightly = {
  replicatedJob: { totalCompletions: 1 },
  annotations: { labels: { "skep.schedule": "@daily" } },
};
const failedRun = at(
  "FAILED",
  5,
  {},
  { jobIteration: {}, spec: aTaskSpec({ restart: { condition: "RESTART_NONE" } }) },
);
const nowhere = { task: aTaskSpec({ placement: { constraints: ["node.labels.a==b"] } }) };

table(
  "the standing of a service",
  ([service, ...tasks]: [Service, ...Task[]]) =>
    evaluateService(viewOf(service, tasks), service, nowMs),
  {
    "is down during an outage": [
      [aService({ outage: ago(1) }), aTask()],
      having({ state: "down", serves: false, fault: { kind: "outage" } }),
    ],
    "has no outage without a running task": [
      [aService({ outage: ago(1) })],
      having({ state: "starting", fault: undefined }),
    ],
    "is stopped before its tasks are": [
      [aService({ outage: ago(1), stopped: true }), aTask()],
      having({ state: "stopped", serves: false, fault: undefined }),
    ],
    "ignores the failure of a surplus slot": [
      [web, aTask(), at("FAILED", 5, {}, { slot: 2 })],
      having({ state: "running" }),
    ],
    "is scheduled before a job's first run": [
      [serviceWith(nightly)],
      having({ state: "scheduled", serves: true }),
    ],
    "is failed after a failed run": [
      [serviceWith(nightly, { jobStatus: { lastExecution: ago(9) } }), failedRun],
      having({ state: "failed" }),
    ],
    "is scheduled if the job was changed since": [
      [
        serviceWith(nightly, {
          jobStatus: { lastExecution: ago(9), startedAs: { totalCompletions: 1 } },
        }),
        failedRun,
      ],
      having({ state: "scheduled" }),
    ],
    "is waiting if no node suits a global job": [
      [serviceWith({ ...nowhere, globalJob: {} })],
      having({ state: "waiting", fault: { cause: { kind: "no-match" } } }),
    ],
    "counts a rest between runs as completed": [
      [
        serviceWith({ task: resting.spec }),
        at("COMPLETE", 9, {}, resting),
        at("READY", 8, {}, { ...resting, desiredState: "READY" }),
      ],
      having({ completed: 1 }),
    ],
    "does not once the next run starts": [
      [
        serviceWith({ task: resting.spec }),
        at("COMPLETE", 9, {}, resting),
        at("STARTING", 8, {}, resting),
      ],
      having({ completed: 0 }),
    ],
  },
);

table(
  "whether a first restart counts as progress",
  (taskHistoryRetentionLimit: number) =>
    serviceStalledSinceMs(
      stateWith({
        cluster: [aCluster({ spec: { orchestration: { taskHistoryRetentionLimit } } })],
      }),
      web,
      [slotOf(failures(1))],
      0,
    ) > 0,
  {
    "with an unlimited history of tasks": [-1, true],
    "with a history that is too short to count attempts": [3, false],
  },
);
