import assert from "node:assert/strict";
import type { RevisionCause } from "../../../../src/gen/skep/RevisionCause.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import { endpointOfTask } from "../../../../src/manager/allocator/allocate-task.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { fillSlots } from "../../../../src/manager/orchestrator/updates/added-slots.ts";
import { aNode, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aHost } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import {
  atHundred,
  attempts,
  canary,
  draining,
  ended,
  held,
  inWords,
  next,
  noRestart,
  old,
  type Scene,
  seen,
  staged,
  startFirst,
  unplaced,
  updateWith,
} from "./slot-scenes.ts";

const paused = updateWith({ state: "UPDATE_PAUSED", reason: { kind: "task-failed" } });
const completed = updateWith({ state: "UPDATE_COMPLETED" });
const crashLoop = attempts(ended("FAILED", 70, 60), ended("FAILED", 90, 80), seen("RUNNING", 92));

const fromFirst = { previousSpec: aServiceSpec(), previousSpecVersion: { index: 1 } };
const withData = aServiceSpec({
  task: { container: { mounts: [{ type: "VOLUME", source: "data", target: "/data" }] } },
});
const scaled = { specHistory: { scaledVersion: 3 } };

table(
  "an added slot",
  (scene: Scene) => {
    const { service, slots, nodes } = staged({
      ...scene,
      service: { ...fromFirst, ...scene.service },
    });
    return inWords(fillSlots(service, [{ slot: 3, nodeId: "" }], slots, nodes, atHundred));
  },
  {
    "gets the new spec if the update adds it": [{ tasks: [old(1)] }, "create v2 in 3 RUNNING"],
    "gets the stable spec in a pause": [
      { tasks: crashLoop, service: paused },
      "create v1 in 3 RUNNING",
    ],
    "gets the new one in a pause in which all slots run that": [
      { tasks: [next(1), next(2)], service: paused },
      "create v2 in 3 RUNNING",
    ],
    "gets the stable one until the new one is proven": [
      { tasks: [old(1)], service: scaled },
      "create v1 in 3 RUNNING",
    ],
    "gets it beside a canary": [
      { tasks: [next(1), old(2)], spec: canary, service: scaled },
      "create v1 in 3 RUNNING",
    ],
    "gets a proven one": [{ tasks: [next(1), old(2)], service: scaled }, "create v2 in 3 RUNNING"],
    "does not bring the old version back to data": [
      { tasks: crashLoop, service: { ...paused, previousSpec: withData } },
      "create v2 in 3 RUNNING",
    ],
  },
);

const copy = (given: TaskInput = {}) => old(1, { id: "other", nodeId: "node2" }, given);

table(
  "the old task of a paused start-first update on a drained node",
  (others: Task[]) => {
    const { service, tasks, nodes } = staged({
      tasks: [old(1), next(1, ended("FAILED")), ...others],
      spec: { ...startFirst, replicated: { replicas: 1 } },
      service: paused,
      nodes: [aNode(draining), aHost(2)],
    });
    return inWords(reconcileService(service, tasks, nodes, atHundred));
  },
  {
    "gets a replacement with its own spec": [[], "create v1 in 1 RUNNING"],
    "waits for it": [[copy(seen("STARTING"))], ""],
    "stops when it runs": [[copy()], "SHUTDOWN old1"],
    "stops if it fits nowhere": [[copy(unplaced)], "SHUTDOWN old1"],
  },
);

const stable = { specHistory: { outcome: "SPEC_STABLE" } } as const;
const bothPending = [old(1, unplaced), next(1, unplaced, held)];

table(
  "a task that has not started",
  (scene: Scene) => {
    const { service, tasks, nodes } = staged({ spec: { replicated: { replicas: 1 } }, ...scene });
    return inWords(reconcileService(service, tasks, nodes, atHundred));
  },
  {
    "stays with the old spec during the update": [
      { tasks: bothPending, service: { specHistory: {} } },
      "",
    ],
    "goes once the new spec is stable": [
      { tasks: bothPending, service: { ...completed, ...stable } },
      "REMOVE old1, RUNNING new1",
    ],
    "goes if it fits nowhere in a requested pause": [
      {
        tasks: [old(1), next(1, unplaced, held)],
        service: updateWith({ state: "UPDATE_PAUSED", reason: { kind: "on-request" } }),
      },
      "REMOVE new1",
    ],
    "goes with the new spec once that has failed": [
      { tasks: [old(1), next(1, seen("READY"), held)], service: paused },
      "SHUTDOWN new1",
    ],
  },
);

const inPause = { ...paused, ...fromFirst };
const born = (seconds: number) => ({ meta: { createdAt: { seconds } } });
/** The old task was stopped for the update, and the new one has crashed. */
const bothDown = [old(1, ended("SHUTDOWN", 58, 1)), next(1, ended("FAILED", 62, 61))];
/** A task of version 1 that was started during the pause, and crashed `endSeconds` into the scene. */
const oldRetry = (slot: number, endSeconds = 82) =>
  old(slot, { id: `retry${slot}` }, born(80), ended("FAILED", endSeconds, 81));
const rejected = next(1, ended("REJECTED"));
const pausedForResponses = {
  ...fromFirst,
  ...updateWith({ state: "UPDATE_PAUSED", reason: { kind: "bad-answers" } }),
};
const pausedRollback = {
  ...fromFirst,
  ...updateWith({ state: "ROLLBACK_PAUSED", reason: { kind: "task-failed" } }),
};

/** A paused rollback whose revision has this cause, and has replaced the spec `replaced`. */
const causedBy = (
  cause: RevisionCause,
  previousSpec = aServiceSpec(),
  replaced = aServiceSpec(),
) => ({
  ...pausedRollback,
  previousSpec,
  revisionHistory: {
    revisions: [
      { number: 1, spec: replaced },
      { number: 2, cause },
    ],
    previous: 1,
    target: 1,
  },
});

function nextActions({ seconds = 100, ...scene }: Scene & { seconds?: number }): string {
  const replicas = new Set(scene.tasks.map(({ slot }) => slot)).size;
  const { service, tasks, nodes } = staged({
    service: inPause,
    ...scene,
    spec: { replicated: { replicas }, ...scene.spec },
  });
  return inWords(reconcileService(service, tasks, nodes, { ...atHundred, nowMs: seconds * 1000 }));
}

table("the next task of a slot after a failure", nextActions, {
  "has the old revision if nothing works": [{ tasks: bothDown }, "create v1 in 1 RUNNING"],
  "waits for the restart delay": [{ tasks: bothDown, seconds: 63 }, "wake at 67"],
  "has the new one if the old has failed too": [
    { tasks: [...bothDown, oldRetry(1)] },
    "create v2 in 1 READY",
  ],
  "has it in a slot that the update has not reached": [
    { tasks: [next(1), oldRetry(2)] },
    "create v2 in 2 READY",
  ],
  "has it after a failure before the start": [
    { tasks: [rejected, oldRetry(1)] },
    "create v2 in 1 READY",
  ],
  "has it if the old one fits on no node": [
    { tasks: [...bothDown, old(1, { id: "retry" }, born(80), unplaced)] },
    "create v2 in 1 READY",
  ],
  "stays new in the failed slot while old tasks serve": [
    { tasks: [...bothDown, old(2)] },
    "create v2 in 1 READY",
  ],
  "stays old while old tasks serve": [
    { tasks: [rejected, oldRetry(1), old(2)] },
    "create v1 in 1 RUNNING",
  ],
  "stays old after the first crash of a task that had worked": [
    { tasks: [rejected, old(1, ended("FAILED", 90, 1))] },
    "create v1 in 1 RUNNING",
  ],
  "stays old after a long run in the pause": [
    { tasks: [...bothDown, oldRetry(1, 200)], seconds: 300 },
    "create v1 in 1 RUNNING",
  ],
  "stays old in a requested pause": [
    {
      tasks: [oldRetry(1)],
      service: {
        ...fromFirst,
        ...updateWith({ state: "UPDATE_PAUSED", reason: { kind: "on-request" } }),
      },
    },
    "create v1 in 1 RUNNING",
  ],
  "stays new if that may have converted data": [
    { tasks: bothDown, service: { ...inPause, previousSpec: withData } },
    "create v2 in 1 READY",
  ],
  "stays old with data while another slot tries the new one": [
    {
      tasks: [...bothDown, next(1, { id: "again" }, seen("STARTING")), oldRetry(2)],
      service: { ...inPause, previousSpec: withData },
    },
    "create v1 in 2 RUNNING",
  ],
  "stays old with data although the new one runs in another slot": [
    { tasks: [next(1), oldRetry(2)], service: { ...inPause, previousSpec: withData } },
    "create v1 in 2 RUNNING",
  ],
  "has the undone revision in a rollback while that serves": [
    { tasks: [...bothDown, old(2)], service: causedBy("CAUSE_ABANDONED_ROLLBACK") },
    "create v1 in 1 RUNNING",
  ],
  "stays old with data that the new one has never touched": [
    { tasks: [rejected, oldRetry(1)], service: { ...inPause, previousSpec: withData } },
    "create v1 in 1 RUNNING",
  ],
  "has the new one with data on which it has started": [
    {
      tasks: [next(1, ended("FAILED")), old(1, ended("FAILED", 70, 1)), oldRetry(1)],
      spec: startFirst,
      service: { ...inPause, previousSpec: withData },
    },
    "create v2 in 1 READY",
  ],
  "stays old if the new one has answered with errors": [
    { tasks: [next(1), oldRetry(2)], service: pausedForResponses },
    "create v1 in 2 RUNNING",
  ],
  "stays new after a failed restart": [
    { tasks: bothDown, service: { ...inPause, specHistory: { outcome: "SPEC_STABLE" } } },
    "create v2 in 1 READY",
  ],
  "is no second run of a one-shot command": [
    {
      tasks: [next(1, ended("FAILED", 62, 61))],
      service: { ...inPause, previousSpec: aServiceSpec({ task: aTaskSpec(noRestart) }) },
    },
    "create v2 in 1 READY",
  ],
  "has the undone revision in a rollback, also with data": [
    { tasks: bothDown, service: { ...pausedRollback, previousSpec: withData } },
    "create v1 in 1 RUNNING",
  ],
  "has no other revision with data": [
    { tasks: bothDown, service: causedBy("CAUSE_ROLLBACK", withData) },
    "create v2 in 1 READY",
  ],
  "has none after a rollback to the current revision": [
    { tasks: bothDown, service: causedBy("CAUSE_UPDATE", withData, withData) },
    "create v2 in 1 READY",
  ],
});

const recovered = [next(1, ended("FAILED", 62, 61)), old(1, born(80), seen("RUNNING", 81))];

table("a pause after a failure", nextActions, {
  "stays when all slots run the new revision": [{ tasks: [next(1), next(2)] }, ""],
  "waits for the monitor period of a restart": [
    { tasks: [next(1), next(2, seen("RUNNING", 98))], service: { ...inPause, ...stable } },
    "wake at 103",
  ],
  "stays while an old task serves": [{ tasks: [next(1), old(2)] }, ""],
  "stays if the old revision has recovered": [{ tasks: recovered }, ""],
  "stays if the new task answers with errors": [
    { tasks: [next(1, { trafficFailure: { reason: "500" } })] },
    "",
  ],
  "stays if such a task was restarted": [{ tasks: [next(1)], service: pausedForResponses }, ""],
});

describe("an old task that is started in a pause", () => {
  const labels = { "skep.routes": "shop.test:80" };
  const endpoint = { spec: { ports: [{ targetPort: 80, publishedPort: 8080 }] } };
  const changed = {
    annotations: { labels: { "skep.routes": "shop.test:81" } },
    endpoint: { ports: [{ targetPort: 81, publishedPort: 8080 }] },
  };
  const scenes: Record<string, Scene> = {
    "after a crash": {
      tasks: [
        rejected,
        old(1, { serviceAnnotations: { labels }, endpoint }, ended("FAILED", 90, 1)),
      ],
      service: inPause,
    },
    "in its turn": {
      tasks: bothDown,
      service: {
        ...inPause,
        previousSpec: aServiceSpec({ annotations: { labels }, endpoint: endpoint.spec }),
      },
    },
  };
  for (const [name, scene] of Object.entries(scenes))
    it(`has the labels and ports of its own revision ${name}`, () => {
      const spec = { ...changed, replicated: { replicas: 1 } };
      const { service, tasks, nodes } = staged({ ...scene, spec });
      const [action] = reconcileService(service, tasks, nodes, atHundred);
      assert.ok(action?.kind === "createTask");
      const ports = service.spec?.endpoint?.ports ?? [];
      const ofService = { spec: service.spec?.endpoint ?? null, ports, virtualIps: [] };
      const targets = endpointOfTask(action.task, ofService).ports.map((port) => port.targetPort);
      assert.deepEqual([action.task.serviceAnnotations?.labels, targets], [labels, [80]]);
    });
});
