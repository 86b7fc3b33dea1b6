import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import {
  completeUpdate,
  continueUpdate,
  failUpdate,
} from "../../../../src/manager/orchestrator/update-status.ts";
import { planStandIn } from "../../../../src/manager/orchestrator/updates/stand-in.ts";
import { progressOf } from "../../../../src/manager/orchestrator/updates/update-progress.ts";
import { aNode, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting, down } from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import {
  atHundred,
  attempts,
  ended,
  held,
  inWords,
  newSpec,
  next,
  noRestart,
  noUpdate,
  old,
  type Scene,
  seen,
  staged,
  startFirst,
  stopping,
  unplaced,
  updateWith,
} from "./slot-scenes.ts";

const tried = { kind: "tried", atMs: 60_000 };
const failure = (taskId: string, seconds: number) => ({
  failure: { taskId, atMs: seconds * 1000 },
});
const waiting = { kind: "waiting" };
const starting = seen("STARTING");
const once = { spec: { ...newSpec, ...noRestart } };

table(
  "the progress of a slot",
  (tasks: Task[]) => {
    const { service, slot } = staged({ tasks });
    return progressOf(service, slot, 5000);
  },
  {
    "ignores a task that was stopped before it ran": [
      [old(1), next(1, starting, stopping)],
      waiting,
    ],
    "ignores one that its node shut down": [[old(1), next(1, seen("SHUTDOWN"))], waiting],
    "counts one that was stopped after it ran": [[next(1, ended("SHUTDOWN", 70, 60))], tried],
    "fails by an exit in the monitored time": [
      [next(1, ended("COMPLETE", 65, 60))],
      { ...tried, ...failure("new1", 65) },
    ],
    "does not fail by a later exit": [[next(1, ended("COMPLETE", 66, 60))], tried],
    "fails by the crash of a one-off task": [
      [next(1, once, ended("FAILED", 61, 60))],
      { ...tried, ...failure("new1", 61) },
    ],
    "is settled by a first task that ran": [
      [old(1), ...attempts(ended("FAILED", 70, 60), starting)],
      { ...tried, ...failure("try1", 70) },
    ],
    "is busy again after a rejection": [
      attempts(ended("REJECTED"), starting),
      { kind: "busy", ...failure("try1", 60) },
    ],
    "is busy again beside the old task": [
      [old(1), ...attempts(ended("FAILED"), starting)],
      having({ kind: "busy" }),
    ],
    "is not busy with a plain restart": [attempts(ended("FAILED"), starting), having(tried)],
    "keeps the first time and the last failure": [
      attempts(ended("REJECTED"), ended("REJECTED", 70)),
      { ...tried, ...failure("try2", 70) },
    ],
    "is settled by a retry that ran": [
      [old(1), ...attempts(ended("REJECTED"), ended("SHUTDOWN", 80, 70), starting)],
      having({ kind: "tried", atMs: 70_000 }),
    ],
  },
);

const serviceWith = (service: ServiceInput) => staged({ tasks: [], service }).service;
const status = (fields: object) => having({ status: fields });

table(
  "the status with a gate's new note",
  (isActive: boolean) =>
    continueUpdate(serviceWith({}), isActive, partOf({ traffic: { passed: true } }), 100_000)[0],
  {
    "starts now in a new update": [
      false,
      status({ startedAt: { seconds: 100 }, completedAt: null }),
    ],
    "keeps the start of an active one": [
      true,
      status({ startedAt: { seconds: 50 }, traffic: { passed: true } }),
    ],
  },
);

const reason = { kind: "task-failed", taskId: "new1" };
const rollingBack = updateWith({ state: "ROLLBACK_STARTED", reason, rollback: { parallelism: 3 } });

table("the completion", (given: ServiceInput) => completeUpdate(serviceWith(given), 100_000), {
  "of an update drops its reason": [
    updateWith({ reason }),
    status({ reason: undefined, completedAt: { seconds: 100 } }),
  ],
  "of a rollback keeps its cause, but not its settings": [
    rollingBack,
    status({ reason, rollback: undefined }),
  ],
});

const previousSpec = aServiceSpec();
const scaled = { previousSpec: aServiceSpec({ task: newSpec }) };
const judged = updateWith({ traffic: { watchedTaskId: "new1" } });
const paused = status({ state: "UPDATE_PAUSED" });

table(
  "a failed update",
  ([given, answers, action]: [ServiceInput, { reason?: string }?, "PAUSE_UPDATE"?]) =>
    failUpdate(
      serviceWith({ previousSpec, ...given }),
      action ?? "ROLLBACK_UPDATE",
      { taskId: "new1", atMs: 0, ...answers },
      100_000,
    ),
  {
    "is rolled back": [[{}], having({ kind: "rollBack", status: { reason, traffic: undefined } })],
    "is paused on request": [[{}, {}, "PAUSE_UPDATE"], paused],
    "is paused without a previous spec": [[{ previousSpec: null }], paused],
    "records bad answers": [
      [judged, { reason: "badly" }],
      status({
        state: "ROLLBACK_STARTED",
        reason: { kind: "bad-answers" },
        traffic: { watchedTaskId: "", failure: "task new1 answered badly" },
      }),
    ],
    "is paused if the previous spec is of the same revision": [[scaled], paused],
    "is paused with its settings if it is a rollback": [
      [rollingBack],
      status({ state: "ROLLBACK_PAUSED", rollback: { parallelism: 3 } }),
    ],
  },
);

const crashed = old(1, ended("FAILED", 70, 1));
const stopped = old(1, ended("SHUTDOWN", 99, 1));
const rejected = next(1, ended("REJECTED"));
const recent = { meta: { createdAt: { seconds: 99 } }, nodeId: "node2" };
const preparing = next(1, held, recent, seen("PREPARING"));
const homeless = next(1, held, recent, unplaced);
const nodes = [aNode(down), aHost(2)];
const restarted = "create v1 in 1 RUNNING";

table(
  "the old spec of a slot",
  (given: Scene) => {
    const scene = staged(given);
    const actions = planStandIn(scene.service, scene.slot, scene.nodes, atHundred);
    return actions && inWords(actions);
  },
  {
    "returns after a rejected successor": [{ tasks: [stopped, rejected] }, restarted],
    "returns however long ago it was written": [
      { tasks: [stopped, rejected], service: { previousSpecVersion: { index: 1 } } },
      restarted,
    ],
    "returns while the successor fits nowhere": [{ tasks: [stopped, homeless] }, restarted],
    "returns after a crash while the successor is being prepared": [
      { tasks: [crashed, preparing] },
      restarted,
    ],
    "returns in a paused update": [
      { tasks: [crashed, preparing], service: updateWith({ state: "UPDATE_PAUSED" }) },
      restarted,
    ],
    "returns at once if its node is down": [{ tasks: [old(1), homeless], nodes }, restarted],
    "then gives a successor time to be prepared": [
      { tasks: [old(1), preparing], nodes },
      "wake at 104",
    ],
    "waits for its restart delay": [
      { tasks: [old(1, ended("FAILED", 98, 1)), rejected] },
      "wake at 103",
    ],
    "waits for its task to stop": [{ tasks: [old(1, stopping), rejected] }, ""],
    "is not needed while its task runs": [{ tasks: [old(1), rejected] }, undefined],
    "is not needed beside a prepared successor": [
      { tasks: [crashed, next(1, held, seen("READY"))] },
      undefined,
    ],
    "is not needed before there is a successor": [{ tasks: [crashed] }, undefined],
    "is not needed outside an update": [
      { tasks: [crashed, preparing], service: noUpdate },
      undefined,
    ],
    "is not needed after it has made room": [{ tasks: [stopped, preparing] }, undefined],
    "stays away from a stop-first successor that may run": [
      { tasks: [crashed, next(1, unplaced)] },
      undefined,
    ],
    "returns beside a start-first one": [
      { tasks: [crashed, next(1, unplaced)], spec: startFirst },
      restarted,
    ],
    "stays away once a stop-first successor was started": [
      { tasks: [crashed, next(1, ended("FAILED"))] },
      undefined,
    ],
    "returns if a start-first one failed to start": [
      { tasks: [crashed, next(1, ended("FAILED"))], spec: startFirst },
      restarted,
    ],
    "obeys its restart policy": [
      { tasks: [old(1, crashed, { spec: aTaskSpec(noRestart) }), rejected] },
      undefined,
    ],
    "stays away if it never ran": [{ tasks: [old(1, ended("REJECTED")), rejected] }, undefined],
    "stays away from a volume that the service has yielded": [
      {
        tasks: [old(1, crashed, { spec: aTaskSpecMounting("data") }), rejected],
        service: { handover: { yielded: ["data"] } },
      },
      undefined,
    ],
  },
);
