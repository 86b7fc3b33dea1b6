import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { aNode, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting, down } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import {
  atHundred,
  ended,
  inWords,
  newSpec,
  next,
  noRestart,
  noUpdate,
  old,
  type Scene,
  seen,
  staged,
  stopping,
  unplaced,
  updateWith,
} from "./slot-scenes.ts";

function plan(given: Scene): string {
  const { service, tasks, nodes } = staged({ service: noUpdate, ...given });
  return inWords(reconcileService(service, tasks, nodes, atHundred));
}

const paused = [aNode({ spec: { availability: "PAUSE" } })];
const working = { desiredState: "COMPLETE" } as const;
const done = { ...working, ...seen("COMPLETE") };
const removed = { desiredState: "REMOVE" } as const;

table("a service", plan, {
  "that is stopped stops all but completed work": [
    {
      tasks: [next(1, done), next(2, working), next(3, seen("COMPLETE"))],
      service: { stopped: true },
    },
    "SHUTDOWN new2, SHUTDOWN new3",
  ],
  "that is being removed first marks even the tasks of lost nodes": [
    { tasks: [next(1)], nodes: [], service: { pendingDelete: true } },
    "REMOVE new1",
  ],
  "counts no slot that is being removed": [{ tasks: [next(1), next(2, removed)] }, ""],
  "scales down from the highest slot": [{ tasks: [next(2), next(1)] }, "REMOVE new2"],
  "scales down an empty slot first": [
    { tasks: [next(1, ended("FAILED")), next(2)] },
    "REMOVE new1",
  ],
  "keeps the lowest slots if each has a volume": [
    { tasks: [next(1, unplaced, { spec: aTaskSpecMounting("d{{.Task.Slot}}") }), next(2)] },
    "REMOVE new2",
  ],
});

const globalJob = { globalJob: {} };

table("a job", plan, {
  "waits for its schedule": [
    {
      tasks: [],
      spec: { ...globalJob, annotations: { labels: { "skep.schedule": "0 * * * *" } } },
    },
    "",
  ],
  "does not start on a paused node": [{ tasks: [], spec: globalJob, nodes: paused }, ""],
  "leaves a completed task alone": [
    { tasks: [next(0, done)], spec: globalJob, nodes: [aNode()] },
    "",
  ],
  "fails its live tasks at the time limit": [
    {
      tasks: [next(1, working), next(2, stopping)],
      spec: globalJob,
      service: { jobStatus: { exceededLimitMs: 1000 } },
    },
    "setObserved new1, SHUTDOWN new1",
  ],
  "goes on after a slot that has failed for good": [
    {
      tasks: [next(0, ended("FAILED"), { spec: aTaskSpec(noRestart) })],
      spec: { replicatedJob: { maxConcurrent: 1, totalCompletions: 2 } },
    },
    "create v2 in 1 COMPLETE",
  ],
  "removes the tasks of another run once": [
    { tasks: [old(0, removed, { jobIteration: { index: 7 } })], spec: globalJob, nodes: [] },
    "",
  ],
});

table(
  "on a paused node, a global service",
  (tasks: Task[]) => plan({ tasks, spec: { global: {}, task: newSpec }, nodes: paused }),
  {
    "starts no task": [[], ""],
    "updates no task": [[old(0)], ""],
  },
);

const task = { ...newSpec, placement: { constraints: ["node.id==node2"] } };
const successor = (state: TaskState) => next(0, seen(state), { nodeId: "node2" });
const preparing = [old(0), successor("PREPARING")];

table(
  "a node that the update of a global service excludes",
  (given: Scene) => plan({ spec: { global: {}, task }, ...given }),
  {
    "keeps its task while another prepares the new spec": [{ tasks: preparing }, ""],
    "loses it after that": [{ tasks: [old(0), successor("STARTING")] }, "SHUTDOWN old0"],
    "gets a successor if no node is left": [
      { tasks: [old(0)], nodes: [aNode()] },
      "UPDATING, create v2 in node1 READY",
    ],
    "gets one after a crash too": [
      { tasks: [old(0, seen("FAILED"))], nodes: [aNode()] },
      "SHUTDOWN old0, create v2 in node1 READY",
    ],
    "gets none if it had no task left": [
      { tasks: [old(0, ended("SHUTDOWN"))], nodes: [aNode()] },
      "",
    ],
    "gets none while it is down": [
      { tasks: [old(0)], nodes: [aNode(down)] },
      "setUnreachable old0",
    ],
    "loses a task that it never received": [
      { tasks: [old(0, seen("PENDING"))], nodes: [aNode()] },
      "REMOVE old0",
    ],
  },
);

table(
  "such a node that has changed since",
  (given: ServiceInput) => {
    const { service, tasks } = staged({
      tasks: preparing,
      spec: { global: {}, task },
      service: given,
    });
    const all = [aNode({ meta: { version: { index: 9 } } }), aHost(2)];
    const nodes = { all: () => all, get: (id: string) => all.find((node) => node.id === id) };
    return inWords(reconcileService(service, tasks, nodes, atHundred));
  },
  {
    "keeps its task during the update": [{}, ""],
    "keeps it while that is paused": [updateWith({ state: "UPDATE_PAUSED" }), ""],
    "loses it otherwise": [noUpdate, "SHUTDOWN old0"],
  },
);
