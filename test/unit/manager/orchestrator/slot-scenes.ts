import { routesLabel } from "../../../../src/api/syntax/service-labels.ts";
import { must } from "../../../../src/base/assert.ts";
import type { Node } from "../../../../src/gen/skep/Node.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import type { UpdateStatusInput } from "../../../../src/gen/skep/UpdateStatus.ts";
import type { Action } from "../../../../src/manager/orchestrator/actions.ts";
import { nodesOf } from "../../../../src/manager/orchestrator/node-list.ts";
import { slotKeysOf, slotsOf } from "../../../../src/manager/orchestrator/slots.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../support/fakes/states.ts";

// Times are in seconds. An update from version 1 to 2 began at 50, its tasks were created at 60, and now it is 100.

/** What differs from that update. By default `node1` and `node2` are ready. */
export interface Scene {
  readonly tasks: readonly Task[];
  readonly spec?: ServiceSpecInput;
  readonly service?: ServiceInput;
  readonly nodes?: readonly Node[];
}

export const atHundred = { nowMs: 100_000, newId: () => "created" };
export const newSpec = aTaskSpec({ container: { image: "web:2" } });
export const noUpdate = { updateStatus: null };
export const startFirst = { update: { parallelism: 1, order: "START_FIRST" } } as const;
export const canary = {
  annotations: { labels: { [routesLabel]: "shop.test:80", "skep.update-canary": "10%" } },
};
export const noRestart = { restart: { condition: "RESTART_NONE" } } as const;
export const draining = { spec: { availability: "DRAIN" } } as const;
export const stopping = { desiredState: "SHUTDOWN" } as const;
export const held = { desiredState: "READY" } as const;
export const unplaced = {
  nodeId: "",
  status: { state: "PENDING", err: "no suitable node", reason: { kind: "no-node" } },
} as const;

/** The status of a task since `seconds`. It has run only if `ranAt` is given. */
export function seen(state: TaskState, seconds = 60, ranAt?: number): TaskInput {
  return {
    status: { state, timestamp: { seconds }, runningAt: ranAt ? { seconds: ranAt } : null },
  };
}

/** Like `seen`, for a task that the orchestrator has shut down since. */
export function ended(state: TaskState, seconds = 60, ranAt?: number): TaskInput {
  return { ...seen(state, seconds, ranAt), ...stopping };
}

/** A rejection for a fault of the node, one second ago. */
export const nodeFault: TaskInput = {
  ...stopping,
  status: { state: "REJECTED", timestamp: { seconds: 99 }, reason: { kind: "node-fault" } },
};

/** The running task `oldN` of version 1 in slot N. */
export function old(slot: number, ...given: TaskInput[]): Task {
  const usual = { id: `old${slot}`, slot, meta: { createdAt: { seconds: 1 } } };
  return aTask(Object.assign(usual, seen("RUNNING", 1), ...given));
}

/** The running task `newN` of version 2 in slot N. */
export function next(slot: number, ...given: TaskInput[]): Task {
  const version = {
    spec: newSpec,
    specVersion: { index: 2 },
    meta: { createdAt: { seconds: 60 } },
  };
  return old(slot, { id: `new${slot}` }, version, seen("RUNNING"), ...given);
}

/** Successive tasks `try1`, `try2` and so on of version 2 in slot 1. */
export function attempts(...given: TaskInput[]): Task[] {
  return given.map((input, at) => next(1, { id: `try${at + 1}` }, input));
}

export function updateWith(given: UpdateStatusInput = {}): ServiceInput {
  return { updateStatus: { state: "UPDATING", startedAt: { seconds: 50 }, ...given } };
}

/** The objects that decisions take. `slot` is the first slot. */
export function staged({ tasks, ...given }: Scene) {
  const service = aService({
    spec: aServiceSpec({ task: newSpec, ...given.spec }),
    specVersion: { index: 2 },
    ...updateWith(),
    ...given.service,
  });
  const nodes = nodesOf(stateWith({ node: given.nodes ?? [aNode(), aHost(2)], task: tasks }));
  const slots = slotsOf(service, tasks, nodes, slotKeysOf(service));
  return {
    service,
    tasks,
    nodes,
    slots,
    get slot() {
      return must(slots[0], "a slot");
    },
  };
}

/** Actions in short, such as "SHUTDOWN old1, create v2 in 1 READY". */
export function inWords(actions: readonly Action[]): string {
  return actions.map(wordsOf).join(", ");
}

function wordsOf(action: Action): string {
  switch (action.kind) {
    case "createTask": {
      const { task } = action;
      return `create v${task.specVersion?.index} in ${task.nodeId || task.slot} ${task.desiredState}`;
    }
    case "setDesired":
      return `${action.desired} ${action.taskId}`;
    case "setUpdateStatus":
      return action.status.state;
    case "setPreflight":
      return `trial on ${action.trial.nodeId}`;
    case "adopt":
      return `adopt ${[action.taskId, ...action.replacementIds].join(" over ")}`;
    case "wakeAt":
      return `wake at ${action.atMs / 1000}`;
    default:
      return "taskId" in action ? `${action.kind} ${action.taskId}` : action.kind;
  }
}
